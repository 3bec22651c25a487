/** A chart of a few lines, as SVG. It has its own background, so that it can be read on dark pages. */

const SIZE = { width: 640, height: 380 };
const PLOT = { left: 60, right: 620, top: 90, bottom: 330 };
/** These differ also for readers who cannot tell red from green. The last is for the last line. */
const STYLES = [
  'stroke="#0072b2"',
  'stroke="#009e73" stroke-dasharray="12 3 2 3"',
  'stroke="#777" stroke-dasharray="2 4"',
  'stroke="#d55e00" stroke-dasharray="8 4"',
];

/** An axis has a `title`, a `max` and a `step`, and begins at 0. A line has a `name`, and `points` as [x, y]. */
export function lineChart({ x, y, lines }) {
  const toX = (value) => Math.round(PLOT.left + (value / x.max) * (PLOT.right - PLOT.left));
  const toY = (value) => Math.round(PLOT.bottom - (value / y.max) * (PLOT.bottom - PLOT.top));
  const drawLine = ({ name, points }, at) => {
    const style = `fill="none" stroke-width="2.5" ${at === lines.length - 1 ? STYLES.at(-1) : STYLES[at]}`;
    const legendY = 20 + 19 * at;
    return [
      `<polyline ${style} points="${points.map(([along, up]) => `${toX(along)},${toY(up)}`).join(' ')}"/>`,
      ...points.map(([along, up]) => `<circle cx="${toX(along)}" cy="${toY(up)}" r="2.5"/>`),
      `<path ${style} d="M${PLOT.left} ${legendY}h32"/>`,
      text(PLOT.left + 40, legendY + 4, name, 'start'),
    ];
  };
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${SIZE.width} ${SIZE.height}" width="${SIZE.width}" font-family="sans-serif" font-size="13" fill="#222">`,
    `<title>${escaped(`${y.title}, by ${x.title}`)}</title>`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...ticksOf(y).flatMap((tick) => [
      `<path stroke="#ddd" d="M${PLOT.left} ${toY(tick)}H${PLOT.right}"/>`,
      text(PLOT.left - 8, toY(tick) + 4, tick, 'end'),
    ]),
    ...ticksOf(x).map((tick) => text(toX(tick), PLOT.bottom + 18, tick, 'middle')),
    text(toX(x.max / 2), SIZE.height - 10, x.title, 'middle'),
    `<g transform="rotate(-90)">${text(-toY(y.max / 2), 18, y.title, 'middle')}</g>`,
    ...lines.flatMap(drawLine),
    '</svg>\n',
  ].join('\n');
}

function ticksOf({ max, step }) {
  return Array.from({ length: max / step + 1 }, (_, at) => at * step);
}

function text(x, y, content, anchor) {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${escaped(String(content))}</text>`;
}

function escaped(content) {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
