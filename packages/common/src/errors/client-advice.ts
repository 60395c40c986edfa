/**
 * Advice about a client's settings, in two wordings: the library's errors name options, and those of the command line
 * name flags. Stateless.
 */

export const clientAdvice = {
  trustCa: {
    options: "give the cluster's ca.crt as tls.caFile, as ?ca=FILE in the URL, or in KVORUM_CA_FILE",
    flags: "give the cluster's ca.crt with --ca-file, as ?ca=FILE in the URL, or in KVORUM_CA_FILE",
  },
  continueSession: {
    options: 'pass the result of session.token()',
    flags: 'give --after the output of the command "token"',
  },
  // Servers of every release send the following advice in terms of flags.
  useTls: {
    options: 'connect with kvorums://TOKEN@HOST?ca=FILE, or with the options token and tls.caFile',
    flags: 'connect with wss:// or https:// and the CA certificate (--ca-file), or start a node with --security-dir',
  },
  sendToken: {
    options: 'give it in the URL, as kvorums://TOKEN@HOST, or as the option token or tokenFile',
    flags: 'use --ca-file and --token-file, or the header "Authorization: Bearer TOKEN"',
  },
  useCertificate: {
    options: 'act with a node certificate (tls.certFile and tls.keyFile)',
    flags: 'act with a node certificate (--security-dir)',
  },
} as const;

/** Rewords a server's refusal for the library. */
export function inTermsOfOptions(text: string): string {
  return Object.values(clientAdvice).reduce(
    (reworded, { options, flags }) => reworded.replaceAll(flags, options),
    text,
  );
}

/** Rewords a message of the library for the command line, and gives a gateway the server's own words back. */
export function inTermsOfFlags(text: string): string {
  return Object.values(clientAdvice).reduce(
    (reworded, { options, flags }) => reworded.replaceAll(options, flags),
    text,
  );
}
