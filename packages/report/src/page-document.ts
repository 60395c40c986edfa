/**
 * The document, style and embedded data that all pages share. All text from a run must pass through `escapeHtml`, or
 * through `textContent` in the page's own code.
 */
import { gzipSync } from 'node:zlib';

export function escapeHtml(text: string): string {
  const names: Readonly<Record<string, string>> = {
    '&': '&amp;',
    '<': '&lt;',
    '>': '&gt;',
    '"': '&quot;',
    "'": '&#39;',
  };
  return text.replaceAll(/[&<>"']/g, (character) => names[character] ?? '');
}

/** Embeds the data in the format that page/packed-data.ts reads. */
function embeddedData(value: unknown): string {
  const packed = gzipSync(JSON.stringify(value)).toString('base64');
  return `<script type="application/gzip" id="data">${packed}</script>`;
}

/** The content security policy. The page fetches nothing, whatever its data contains. */
const POLICY = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:";

export const TOUCH_HELP = 'pinch: zoom · drag: move · tap an arrow to read it';

export interface PageParts {
  readonly title: string;
  /** The body as HTML. */
  readonly body: string;
  /** The data for the page's script. */
  readonly data: unknown;
  readonly script: string;
}

export function pageDocument({ title, body, data, script }: PageParts): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>${escapeHtml(title)}</title>
<style>${STYLE}</style>
</head>
<body>
${body}
${embeddedData(data)}
<script>${script}</script>
</body>
</html>
`;
}

const STYLE = `
*{box-sizing:border-box}
body{margin:0;padding:14px 20px 40px;font:14px/1.45 system-ui,-apple-system,"Segoe UI",Roboto,"DejaVu Sans",sans-serif;color:#1d2733;background:#fff}
h1{font-size:20px;margin:0 0 2px}h2{font-size:14px;margin:14px 0 6px}p{margin:4px 0}
.passed,.failed{font-size:13px;padding:3px 9px;border-radius:4px;color:#fff;background:#237032;vertical-align:2px}.failed{background:#c92a2a}
.figures span{margin-right:18px;color:#5f6d7c}.figures b{color:#1d2733;font-size:16px}
.soft{color:#5f6d7c;font-size:13px}.bad{color:#c92a2a}.fine{color:#237032}.mark{color:#237032}
details summary{cursor:pointer;color:#5f6d7c}#verdicts ul{list-style:none;margin:6px 0;padding:0;columns:2;column-gap:40px}#verdicts li{break-inside:avoid}
.detail{color:#5f6d7c;font-size:13px;margin-left:18px;white-space:pre-wrap;overflow-wrap:anywhere}
code{background:#f2f4f7;padding:2px 6px;border-radius:4px;overflow-wrap:anywhere}
nav{position:sticky;top:0;z-index:2;background:#fff;display:flex;flex-wrap:wrap;gap:6px 16px;align-items:center;padding:8px 0;border-bottom:1px solid #dde2e7;margin-bottom:8px}
select,button{font:inherit;font-size:13px;padding:3px 7px;border:1px solid #c3cad2;border-radius:4px;background:#fff;color:inherit;max-width:220px}
button{cursor:pointer}button:hover{background:#f2f4f7}.buttons button{margin-right:3px}
main{display:grid;grid-template-columns:minmax(0,1fr) clamp(310px,24vw,430px);gap:22px}
#pictures{min-width:0}section{min-width:0}canvas{display:block}
#diagram,#operations,#close-up,.time{cursor:grab;touch-action:pan-y}.strip canvas{cursor:ew-resize;touch-action:pan-y}.grabbing{cursor:grabbing!important}
#diagram:focus{outline:1px solid #c3cad2}
.strip{margin-bottom:6px}.status{margin:4px 0 0}
aside h2:first-child{margin-top:0;display:flex;justify-content:space-between;align-items:baseline}h2 .soft{font-weight:400}
#story,.story{max-height:540px;overflow:auto;border-top:1px solid #e3e8ee}
.row{display:grid;grid-template-columns:72px 1fr;gap:8px;width:100%;max-width:none;text-align:left;border:0;border-bottom:1px solid #eceff2;border-radius:0;padding:4px 2px 4px 6px;border-left:3px solid transparent}
.row .at{color:#5f6d7c;font-variant-numeric:tabular-nums}.row.fault,.row.violation{border-left-color:#c92a2a;background:#fff1f1}.row.healed{border-left-color:#8a94a0}
.row.election,.row.decision{font-weight:600}.row.election{border-left-color:#d9480f;background:#fff3df}.row.leader{border-left-color:#4c3fb1;background:#f1effb}.row.decision{border-left-color:#2b8a3e;background:#eaf6ec}.row.note .what{color:#5f6d7c}.row.earlier{color:#5f6d7c;font-style:italic}
.more{color:#5f6d7c;padding:6px}
#links svg,.links svg{width:100%;max-width:320px;font-family:inherit}svg text{paint-order:stroke;stroke:#fff;stroke-width:3px}
#legend{display:grid;grid-template-columns:1fr 1fr;gap:8px 40px;border-top:1px solid #dde2e7;margin-top:12px}.keys span{margin-right:14px;display:inline-block}.faint{opacity:.3}
.kind{display:grid;grid-template-columns:26px 1fr;align-items:baseline;margin:0 0 5px;font-size:13px}.kind .line{height:3px;width:18px;align-self:start;margin-top:9px}.kind b{margin-right:6px}
.box{display:inline-block;width:22px;height:11px;vertical-align:-1px;border-radius:1px}.leads{background:#4c3fb1}.phase1{background:#fff3df;border-top:2px solid #b54708}.phase2{background:#f6eafa;border-top:2px solid #862e9c}.fault{background:#ffe3e3;border-left:3px solid #c92a2a}.tick{display:inline-block;width:1px;height:9px;background:#2b8a3e;margin:0 4px}
.swatch{border-left:12px solid;padding-left:5px;margin-right:12px}
.bar{display:inline-block;width:20px;height:12px;vertical-align:-2px;margin-left:6px}.bar.read{background:#d0e2f5}.bar.write{background:#ffdfb0}.bar.unknown{background:#f1e3f7}.bar.failed{background:#e7eaee}.bar.stuck{background:#ffb8b8;border:1.5px solid #c92a2a}
#keys,#close-up-section{border-top:1px solid #dde2e7;margin-top:10px}#keys select{max-width:420px;font-weight:400;margin-left:8px}
.columns{display:grid;grid-template-columns:repeat(2,minmax(0,1fr));gap:28px}.columns .name{font-size:18px;margin:4px 0 0}.outcome{font-size:16px;font-weight:600}
.below{display:grid;grid-template-columns:minmax(0,5fr) minmax(0,6fr);gap:8px}.below h2{font-size:13px}
#selection{border-left:3px solid #1d2733;padding-left:10px}#selection-doubt{color:#b54708}#selection-messages{list-style:none;margin:4px 0 8px;padding:0;max-height:240px;overflow:auto;font-size:13px}
#keys .buttons{display:inline-block;font-weight:400}h1,#summary,#verdicts li,#selection,#key-verdict,.row .what{overflow-wrap:anywhere}
.touch{display:none}
@media (pointer:coarse){.touch{display:inline}.mouse{display:none}select,button:not(.row){min-height:36px;min-width:36px;margin-block:2px}}
@media (max-width:1000px){main,.below{grid-template-columns:minmax(0,1fr)}}
@media (max-width:900px){.columns{grid-template-columns:minmax(0,1fr)}}
@media (max-width:600px){body{padding:10px 8px 30px}#legend{grid-template-columns:minmax(0,1fr)}#verdicts ul{columns:1}#keys select{max-width:100%;margin-left:0}.figures span{display:inline-block}}
@media (max-width:600px),(max-height:500px){nav{position:static}}
ul.stuck{margin:4px 0;padding-left:20px}
#tooltip{display:none;position:fixed;z-index:3;max-width:min(420px,96vw);background:#1d2733;color:#fff;font-size:12.5px;padding:7px 10px;border-radius:5px;pointer-events:none;overflow-wrap:anywhere}
#tooltip div:last-child:not(:nth-child(2)){color:#c3cad2}
`;
