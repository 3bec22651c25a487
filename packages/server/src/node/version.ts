/** The version of kvorum. `npm run set-version` writes it. */
export const version = '0.7.0';
