// What the tests of the queue's page share.
import { node, press } from './browser.mjs';

/** Creates a keyspace that is dropped after the test. */
export async function keyspace(t, name, options) {
  await node.cluster.keyspaces.create(name, { replicas: 1, ...options });
  t.after(() => node.cluster.keyspaces.drop(name));
  return node.keyspace(name);
}

export const link = (page, name) => page.getByRole('link', { name, exact: true });
export const jobs = (page) => page.getByRole('list', { name: 'Jobs' }).getByRole('listitem');
const figure = (page, name) =>
  page.locator('.figures div', { has: page.getByText(name, { exact: true }) }).locator('dd');
export const untilFigure = (page, name, value) => figure(page, name).getByText(value, { exact: true }).waitFor();

/** The text of each listed job, without the parts that depend on the time. */
export async function textsOf(page) {
  return (await jobs(page).allInnerTexts()).map((text) =>
    text
      .replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, 'TIME')
      .replace(/running for \d+ s/, 'running for SECONDS')
      .replaceAll(/\s+/g, ' '),
  );
}

/** Opens the tab of a state, and resolves with the texts of its jobs. */
export async function show(page, state, firstId) {
  await link(page, state).click();
  await jobs(page).first().getByText(firstId, { exact: true }).waitFor();
  return textsOf(page);
}

export async function find(page, id) {
  await page.getByRole('searchbox', { name: 'Job id' }).fill(id);
  await press(page, 'Find');
}
