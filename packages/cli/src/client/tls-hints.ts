/** What to do about each TLS error. */
import type { TlsErrorCode } from '@kvorum/client';

const SHOW = 'To see what is in a certificate: kvorum certs show FILE';

export const tlsHints: Readonly<Record<TlsErrorCode, string>> = {
  UNKNOWN_AUTHORITY: "Set the cluster's CA with --ca (KVORUM_CA): the ca.crt from kvorum certs.",
  WRONG_NAME:
    'Connect to a host name that is in the certificate, or set a name from the certificate with --server-name.',
  EXPIRED: 'Create a new certificate for the node: kvorum certs node NAME HOST --force',
  NOT_YET_VALID: `Check the clocks of both machines. ${SHOW}`,
  WRONG_PURPOSE: `The node probably uses a client certificate. Create one for the node with: kvorum certs node NAME HOST`,
  CERTIFICATE_REQUIRED: 'Set a certificate with --cert and --key. To create one: kvorum certs client NAME',
  CERTIFICATE_REFUSED: `The certificate must not be expired, and must be signed by a CA in the node's --tls-client-ca. ${SHOW}`,
  WRONG_FILES: `Check the files of --ca, --cert and --key. ${SHOW}`,
  NO_TLS: 'Begin the address with http://, and omit --ca, --cert and --key.',
  HANDSHAKE_FAILED: "The node's log may have the reason.",
};
