/** Which failpoints need a new data directory. */
import type { Failpoint } from '../../env/failpoints.js';

/** Reached during the creation of a data directory, or its first start: each needs a new one. */
export const isOfCreation = (name: Failpoint) => /^(identity|registry|format|clock)/.test(name);
