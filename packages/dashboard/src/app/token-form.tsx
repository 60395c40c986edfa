/** Asks for a token on a secured cluster. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

interface Props {
  /** Why the cluster refused the last token, if one was given. */
  readonly refusal: string | undefined;
  readonly onToken: (token: string) => void;
}

export function TokenForm({ refusal, onToken }: Props): JSX.Element {
  const [token, setToken] = useState('');
  const submit = (event: Event): void => {
    event.preventDefault();
    onToken(token.trim());
  };
  return (
    <form class="card sign-in" onSubmit={submit}>
      <h2>This cluster is secured</h2>
      <p class="muted">
        A monitor token shows the cluster, a reader token also shows keys, and a writer token can edit them. The token
        stays in this tab.
      </p>
      <label>
        Token
        <input
          type="password"
          autocomplete="off"
          autofocus
          required
          pattern="\s*[!-~]+\s*"
          title="A token has only ASCII characters and no spaces."
          value={token}
          onInput={(event) => setToken(event.currentTarget.value)}
        />
      </label>
      {refusal !== undefined && (
        <p class="notice bad" role="alert">
          The token was refused: {refusal}
        </p>
      )}
      <button class="primary">Sign in</button>
      <p class="muted">
        To create one: <code>kvorum token create NAME --role monitor</code>
      </p>
    </form>
  );
}
