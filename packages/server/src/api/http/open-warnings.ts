/**
 * Warnings as the ops port shows them. It needs no credentials, so it names no users or tokens. Other nodes send their
 * warnings as text, so this matches the words of `largestUser` and `expiryWarning`.
 */
import type { ClusterHealth } from '../../membership/cluster-service.js';

export function withoutNames<Report extends { readonly warnings: readonly string[] }>(report: Report): Report {
  const warnings = report.warnings.map((warning) =>
    warning
      .replace(/The largest user is .*/, 'To see the largest user: kvorum health')
      .replace(/the token \S+ of \S+ expires at .*/, 'a token expires soon; to see which: kvorum health'),
  );
  return { ...report, warnings };
}

export function healthWithoutNames(health: ClusterHealth): ClusterHealth {
  return { ...withoutNames(health), nodes: health.nodes.map(withoutNames) };
}
