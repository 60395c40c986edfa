/**
 * The in-memory implementation of the Metrics port, which production exposes and the simulator asserts on.
 *
 * State: the series of each family. A series is also its own handle. Invariant: the number of series is bounded. Label
 * sets beyond the limit are counted, and folded into the series of their family whose labels are all "other". A folded
 * gauge is the sum of the last values of its handles.
 */
import { LogLinearHistogram } from './log-linear-histogram.ts';
import type { Counter, Gauge, Histogram, LabelArguments, MetricFamily, MetricName, Metrics } from './metrics.ts';
import { metricFamilies } from './metrics.ts';

/** The approximate limit on the lines of a scrape. Each bucket of a histogram counts as one. */
export const SERIES_MAX = 5000;
const SERIES_PER_HISTOGRAM = 20;
const OTHER = 'other';

type LabelSet = Readonly<Record<string, string>>;

/** The current state of one series. */
export interface SeriesView {
  /** As in the text format, without the braces: `peer="n2"`; empty without labels. */
  readonly labels: string;
  /** The value of a counter or gauge; 0 for a histogram. */
  readonly value: number;
  readonly histogram: LogLinearHistogram | undefined;
}

export interface FamilyView {
  readonly name: MetricName;
  readonly family: MetricFamily;
  /** The family's series, in the order in which they were bound. There is at least one. */
  readonly series: readonly SeriesView[];
}

class Series implements Counter, Gauge {
  readonly labels: string;
  readonly histogram: LogLinearHistogram | undefined;
  value = 0;

  constructor(labels: string, { kind, unit }: MetricFamily) {
    this.labels = labels;
    this.histogram = kind === 'histogram' ? new LogLinearHistogram(unit) : undefined;
  }

  add(amount: number): void {
    this.value += amount;
  }

  set(value: number): void {
    this.value = value;
  }
}

interface Bound {
  readonly series: Series;
  /** Whether the label set exceeded the limit, and so shares the "other" series. */
  readonly folded: boolean;
}

export class MetricsRegistry implements Metrics {
  readonly #seriesMax: number;
  readonly #families = new Map<MetricName, Map<string, Series>>();
  #seriesCount = 0;
  readonly #folded: Counter;

  constructor(seriesMax = SERIES_MAX) {
    this.#seriesMax = seriesMax;
    this.#folded = this.counter('metric_series_folded_total');
  }

  counter<Name extends MetricName<'counter'>>(name: Name, ...[labels]: LabelArguments<Name>): Counter {
    return this.#bind(name, labels).series;
  }

  gauge<Name extends MetricName<'gauge'>>(name: Name, ...[labels]: LabelArguments<Name>): Gauge {
    const { series, folded } = this.#bind(name, labels);
    return folded ? new SharedGauge(series) : series;
  }

  histogram<Name extends MetricName<'histogram'>>(name: Name, ...[labels]: LabelArguments<Name>): Histogram {
    return this.#bind(name, labels).series.histogram as LogLinearHistogram;
  }

  forget<Name extends MetricName>(name: Name, ...[labels]: LabelArguments<Name>): void {
    const ofFamily = this.#families.get(name);
    if (ofFamily?.delete(labelText(name, labels)) !== true) return;
    this.#seriesCount -= sizeOf(metricFamilies[name]);
    if (ofFamily.size === 0) this.#families.delete(name);
  }

  /** Returns the value of a counter or gauge; undefined if it was never bound. */
  value(name: MetricName<'counter' | 'gauge'>, labels: LabelSet = {}): number | undefined {
    return this.#find(name, labels)?.value;
  }

  /** Returns a quantile of a histogram, in the family's unit; undefined if it was never bound. */
  quantile(name: MetricName<'histogram'>, quantile: number, labels: LabelSet = {}): number | undefined {
    return this.#find(name, labels)?.histogram?.quantile(quantile);
  }

  /**
   * The cumulative counts of a histogram's exposed buckets, then its total. Empty if it has no observations. @internal
   */
  buckets(name: MetricName<'histogram'>, labels: LabelSet = {}): readonly number[] {
    const histogram = this.#find(name, labels)?.histogram;
    return histogram === undefined || histogram.count === 0 ? [] : [...histogram.cumulative(), histogram.count];
  }

  /** Returns every family that has a bound series, in the order of the metric table. */
  families(): readonly FamilyView[] {
    const names = Object.keys(metricFamilies) as MetricName[];
    return names.flatMap((name) => {
      const series = this.#families.get(name);
      if (series === undefined) return [];
      return { name, family: metricFamilies[name], series: [...series.values()] };
    });
  }

  #find(name: MetricName, labels: LabelSet): Series | undefined {
    return this.#families.get(name)?.get(labelText(name, labels));
  }

  #bind(name: MetricName, labels: LabelSet = {}): Bound {
    const family: MetricFamily = metricFamilies[name];
    let ofFamily = this.#families.get(name);
    if (ofFamily === undefined) {
      ofFamily = new Map<string, Series>();
      this.#families.set(name, ofFamily);
    }
    const text = labelText(name, labels);
    const known = ofFamily.get(text);
    if (known !== undefined) return { series: known, folded: false };
    const size = sizeOf(family);
    const labelNames = Object.keys(family.labels);
    // Without labels there is one series, which needs no limit.
    if (labelNames.length === 0 || this.#seriesCount + size <= this.#seriesMax) {
      this.#seriesCount += size;
      return { series: add(ofFamily, text, family), folded: false };
    }
    this.#folded.add(1);
    const other = labelText(name, Object.fromEntries(labelNames.map((label) => [label, OTHER])));
    return { series: ofFamily.get(other) ?? add(ofFamily, other, family), folded: true };
  }
}

function add(ofFamily: Map<string, Series>, labels: string, family: MetricFamily): Series {
  const series = new Series(labels, family);
  ofFamily.set(labels, series);
  return series;
}

function sizeOf({ kind }: MetricFamily): number {
  return kind === 'histogram' ? SERIES_PER_HISTOGRAM : 1;
}

/** A handle of a folded gauge. It adds the change of its own value to the shared series. */
class SharedGauge implements Gauge {
  readonly #series: Series;
  #last = 0;

  constructor(series: Series) {
    this.#series = series;
  }

  set(value: number): void {
    this.#series.add(value - this.#last);
    this.#last = value;
  }
}

/** Formats the labels in the order in which the family declares them. */
function labelText(name: MetricName, labels: LabelSet = {}): string {
  return Object.keys(metricFamilies[name].labels)
    .map((label) => `${label}="${escapeLabel(labels[label] ?? '')}"`)
    .join(',');
}

function escapeLabel(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}
