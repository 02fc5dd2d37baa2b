// What the plots of benchmarks share.

const attributesOf = (values) =>
  Object.entries(values)
    .map(([name, value]) => `${name}="${value}"`)
    .join(' ');
export const rect = (attributes) => `<rect ${attributesOf(attributes)}/>`;
export const text = (content, attributes) =>
  `<text ${attributesOf(attributes)}>${content.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;

/** Returns a plot of a benchmark run. It has its own background, to be readable on light and dark pages. */
export function plot({ title, caption, machine, width, height }, elements) {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2328">`,
    `<title>${title}</title>`,
    rect({ x: 0, y: 0, width, height, fill: '#fff', rx: 8 }),
    ...elements,
    text(`${caption} ${machine.cpu}, Node.js ${machine.node}.`, {
      x: 18,
      y: height - 15,
      'font-size': 12,
      fill: '#59636e',
    }),
    '</svg>\n',
  ].join('\n');
}

export function assertFullRun(run) {
  if (run.tiny) throw new Error('The run was made with --tiny, so its figures mean nothing. Run the full benchmark.');
}
