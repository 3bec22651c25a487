/** Warnings as the ops port shows them. It needs no credentials, so it names no users or tokens. */
import { type Warning, warningFields } from '../../env/warnings.js';
import type { ClusterHealth } from '../../membership/cluster-service.js';

/** Older nodes do not say which of their warnings have names. */
const OF_OLD_NODE = 'a node with an older version reports a problem; to see it: kvorum health';

export function withoutNames<Report extends { readonly problems: readonly Warning[] }>(report: Report): Report {
  const problems = report.problems.map(({ openMessage, ...problem }) => ({
    ...problem,
    message: problem.code === 'UNKNOWN' ? OF_OLD_NODE : (openMessage ?? problem.message),
  }));
  return { ...report, ...warningFields(problems) };
}

export function healthWithoutNames(health: ClusterHealth): ClusterHealth {
  return { ...withoutNames(health), nodes: health.nodes.map(withoutNames) };
}
