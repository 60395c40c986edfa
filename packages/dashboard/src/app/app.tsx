export function App() {
  return <h1>Kvorum</h1>;
}
