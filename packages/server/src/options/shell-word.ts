/** Words of command lines that are printed for people to type. */

/**
 * Quotes a word for a shell if necessary. Control characters other than line ends are written with `printf`, because
 * a terminal would act on them, and they could not be copied.
 */
export function shellWord(word: string): string {
  // zsh replaces =NAME by the path of a program.
  if (/^(?!=)[\w./@%+=:,-]+$/.test(word)) return word;
  return `'${word.replaceAll("'", "'\\''").replace(/[^\P{Cc}\n]+/gu, (codes) => `'"$(printf '${octal(codes)}')"'`)}'`;
}

function octal(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}
