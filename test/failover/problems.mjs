/** Problems by kind, with the first messages of each. */

const TEXTS_MAX = 5;

export class Problems {
  byKind = new Map();

  get isClean() {
    return this.byKind.size === 0;
  }

  report(kind, text) {
    const found = this.byKind.getOrInsert(kind, { count: 0, texts: [] });
    found.count += 1;
    if (found.texts.length < TEXTS_MAX) found.texts.push(text);
  }

  get lines() {
    return [...this.byKind].flatMap(([kind, { count, texts }]) => [
      `  ${kind}: ${count}`,
      ...texts.map((text) => `    ${text}`),
    ]);
  }
}
