/**
 * The style sheet of the lab's page. A chart sets `--intervals` to the number of intervals on its axis.
 */

export const PAGE_STYLE = `
:root { color-scheme: light dark; --page: #fff; --text: #1d2733; --soft: #55626f; --line: #d9dee4; --panel: #f4f6f8;
  --bar: #2a6f97; --tail: #a9c9dc; --bad: #b3261e; }
@media (prefers-color-scheme: dark) {
  :root { --page: #14181d; --text: #e4e8ec; --soft: #a3aeb9; --line: #353d46; --panel: #1e242b;
    --bar: #62aedb; --tail: #35607a; --bad: #ff8a80; }
}
* { box-sizing: border-box; }
body { background: var(--page); color: var(--text); font: 15px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 78rem; padding: 0 1rem; }
h1 { font-size: 1.7rem; line-height: 1.2; margin: 0; }
h2 { font-size: 1.3rem; margin: 2.5rem 0 0; }
p { margin: .4rem 0 1rem; max-width: 56rem; }
a { color: var(--bar); }
nav { display: flex; flex-wrap: wrap; gap: .3rem 1.2rem; }
code { background: var(--panel); border-radius: 4px; overflow-wrap: anywhere; padding: .1rem .4rem; }
dl { display: grid; gap: .2rem 1.2rem; grid-template-columns: max-content 1fr; }
dt { font-weight: 600; }
dd { color: var(--soft); margin: 0; }
.charts { display: grid; gap: 1rem; grid-template-columns: repeat(auto-fill, minmax(min(32rem, 100%), 1fr)); }
figure { border: 1px solid var(--line); border-radius: 8px; display: flex; flex-direction: column; margin: 0; padding: .9rem 1rem .6rem; }
figcaption { flex: 1; margin-bottom: .6rem; }
figcaption span { color: var(--soft); display: block; font-size: .9rem; }
.row { align-items: center; column-gap: .7rem; display: grid; font-size: .87rem; grid-template: "label track value" / 11.5rem 1fr 6rem; }
.label { grid-area: label; white-space: nowrap; }
.value { font-variant-numeric: tabular-nums; grid-area: value; text-align: right; white-space: nowrap; }
.track { background: linear-gradient(to right, var(--line) 1px, transparent 1px) 0 0 / calc(100% / var(--intervals)) 100%;
  border-right: 1px solid var(--line); grid-area: track; height: 1.5rem; position: relative; }
.track i { background: var(--bar); border-radius: 0 2px 2px 0; inset: 18% auto 18% 0; min-width: 2px; position: absolute; }
.track .tail { background: var(--tail); }
.off-scale .track i { background: repeating-linear-gradient(135deg, var(--bad) 0 3px, transparent 3px 7px); }
.off-scale .value { color: var(--bad); font-weight: 600; }
.axis { color: var(--soft); font-size: .78rem; }
.ticks { display: flex; grid-area: track; justify-content: space-between; }
.ticks span { display: flex; justify-content: center; width: 0; }
.table { overflow-x: auto; }
table { border-collapse: collapse; font-size: .9rem; font-variant-numeric: tabular-nums; }
th, td { border-bottom: 1px solid var(--line); padding: .2rem .6rem; text-align: left; white-space: nowrap; }
th { background: var(--panel); }
.right { text-align: right; }
@media (max-width: 36rem) {
  dl { display: block; }
  dd { margin-bottom: .4rem; }
  .row { grid-template: "label value" "track track" / 1fr auto; }
  .track { height: .9rem; }
  .axis { grid-template-areas: "track track" "label value"; }
}
`;
