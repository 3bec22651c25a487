// A file with more than 400 lines must say why in its header, "Longer than 400 lines because …", or that it is
// generated. Above 600 lines it needs a new reason: "Longer than 600 lines because …".
import { isCode, parse } from '../lib/source.mjs';

const LINES_LONG = 400;
const LINES_VERY_LONG = 600;
const GENERATED = 'Generated from';

export const title = 'file size';

/** Text of the comments before the first statement. */
function header(file) {
  const { program, comments } = parse(file);
  const first = program.body[0]?.start ?? file.text.length;
  return comments
    .filter((comment) => comment.end <= first)
    .map((comment) => comment.value)
    .join(' ')
    .replace(/[\s*]+/g, ' ');
}

/** Findings over `{ path, text }` files. */
export function check(files) {
  return files
    .filter((file) => isCode(file.path))
    .flatMap((file) => {
      const lines = file.text.split('\n').length - (file.text.endsWith('\n') ? 1 : 0);
      if (lines <= LINES_LONG) return [];
      const phrase = `Longer than ${lines > LINES_VERY_LONG ? LINES_VERY_LONG : LINES_LONG} lines because`;
      if ([phrase, GENERATED].some((reason) => header(file).includes(reason))) return [];
      return [
        { path: file.path, line: 1, message: `${lines} lines: the header must say "${phrase} …", or split the file` },
      ];
    });
}
