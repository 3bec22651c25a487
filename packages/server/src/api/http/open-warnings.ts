/** Warnings as the ops port shows them. It needs no credentials, so it names no users or tokens. */
import { type Warning, warningFields } from '../../env/warnings.js';
import type { ClusterHealth } from '../../membership/cluster-service.js';

export function withoutNames<Report extends { readonly problems: readonly Warning[] }>(report: Report): Report {
  const problems = report.problems.map(({ openMessage, ...problem }) => ({
    ...problem,
    message: openMessage ?? problem.message,
  }));
  return { ...report, ...warningFields(problems) };
}

export function healthWithoutNames(health: ClusterHealth): ClusterHealth {
  return { ...withoutNames(health), nodes: health.nodes.map(withoutNames) };
}
