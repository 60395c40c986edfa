/**
 * One API Extractor report for each typed entry point, so that every change of a signature shows in review.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';
import type { EntryPoint } from './workspace.ts';

/** Their reports would repeat the one of `@kvorum/client`. api/exports.txt still lists their names. */
const NOT_REPORTED = ['kvorum', 'kvorum/local', 'kvorum/testing'];

export interface ReportOptions {
  readonly directory: string;
  readonly scratch: string;
  readonly update: boolean;
}

/** Returns the file names of the reports that were out of date. With `update` they are rewritten. */
export function checkReports(entryPoints: readonly EntryPoint[], options: ReportOptions): string[] {
  const additionalEntryPoints = entryPoints.flatMap(({ declarations }) => declarations ?? []);
  const stale: string[] = [];
  let compilerState: CompilerState | undefined;
  if (options.update) mkdirSync(options.directory, { recursive: true });
  for (const { specifier, packageDirectory, declarations } of entryPoints) {
    if (declarations === undefined || NOT_REPORTED.includes(specifier)) continue;
    const reportFileName = `${specifier.replace('@', '').replaceAll('/', specifier.startsWith('@') ? '-' : '.')}.api.md`;
    const config = ExtractorConfig.prepare({
      configObjectFullPath: undefined,
      packageJsonFullPath: path.join(packageDirectory, 'package.json'),
      configObject: {
        projectFolder: packageDirectory,
        mainEntryPointFilePath: declarations,
        newlineKind: 'lf',
        compiler: {
          overrideTsconfig: {
            files: [declarations],
            compilerOptions: { module: 'nodenext', lib: ['es2023'], types: [], strict: true, skipLibCheck: true },
          },
          skipLibCheck: true,
        },
        apiReport: {
          enabled: true,
          reportFileName,
          reportFolder: options.scratch,
          reportTempFolder: options.scratch,
          includeForgottenExports: true,
        },
      },
    });
    compilerState ??= CompilerState.create(config, { additionalEntryPoints });
    const result = Extractor.invoke(config, {
      compilerState,
      localBuild: true,
      messageCallback: (message) => (message.handled = message.logLevel !== ExtractorLogLevel.Error),
    });
    if (result.errorCount > 0) throw new Error(`API Extractor failed for ${specifier}`);
    const report = sortLiteralUnions(readFileSync(path.join(options.scratch, reportFileName), 'utf8'));
    const file = path.join(options.directory, reportFileName);
    if (!existsSync(file) || readFileSync(file, 'utf8') !== report) stale.push(reportFileName);
    if (options.update) writeFileSync(file, report);
  }
  return stale;
}

/** The compiler orders an inferred union differently in a full and in an incremental build. */
function sortLiteralUnions(report: string): string {
  return report.replaceAll(/"[^"\n]*"(?: \| "[^"\n]*")+/g, (union) => union.split(' | ').sort().join(' | '));
}
