// Draws the charts of a page, and those that come later in a part of it.
'use strict';

const charts = new Map(); // by their elements
const sizeOf = (element) => ({ width: element.clientWidth, height: element.clientHeight });
const resizes = new ResizeObserver((all) => all.forEach(({ target }) => charts.get(target)?.setSize(sizeOf(target))));
const clockTime = (seconds, timeStyle) => new Date(seconds * 1000).toLocaleTimeString('en-GB', { timeStyle });
const steps = Array.from({ length: 15 }, (_, i) => [1, 2, 5].map((n) => n * 10 ** i)).flat();

// A value between two gaps has no line, so it gets a point.
const isolated = (chart, series) => chart.data[series].flatMap((v, i, all) => (v !== null && all[i - 1] == null && all[i + 1] == null ? [i] : []));

function drawChart(element) {
  const { labels, unit, data } = JSON.parse(element.dataset.chart);
  const color = (name) => getComputedStyle(element).getPropertyValue(name).trim();
  const axis = { stroke: color('--dim'), grid: { stroke: color('--line'), width: 1 }, ticks: { show: false }, font: '11px system-ui' };
  const caption = element.previousElementSibling;
  const showValues = ({ cursor: { idx } }) => {
    caption.querySelector('time').textContent = idx == null ? '' : clockTime(data[0][idx], 'medium');
    caption.querySelectorAll('b').forEach((b, i) => {
      const value = data[i + 1][idx];
      b.textContent = idx == null ? '' : value === null ? 'unknown' : value.toLocaleString('en', { maximumFractionDigits: 2 }) + unit;
    });
  };
  const end = data[0].at(-1);
  return new uPlot({
    ...sizeOf(element),
    padding: [10, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    hooks: { setCursor: [showValues] },
    scales: {
      x: { time: false, range: () => [Math.min(data[0][0], end - 180), end] },
      y: { range: (_, min, max) => [0, Math.max(max * 1.1, 1)] },
    },
    axes: [
      { ...axis, size: 24, space: 60, incrs: [60, 120, 300, 600, 900, 1800, 3600, 21600], values: (_, ticks) => ticks.map((t) => clockTime(t, 'short')) },
      { ...axis, size: 52, space: 22, incrs: steps, values: (_, ticks) => ticks.map((n) => n.toLocaleString('en', { notation: 'compact' }) + unit) },
    ],
    series: [{}, ...labels.map((label, i) => {
      const stroke = color(i ? '--second' : '--accent');
      return { label, stroke, width: 2, fill: labels.length > 1 ? undefined : color('--chosen'), points: { show: false, filter: isolated, size: 5, fill: stroke } };
    })],
  }, data, element);
}

function drawCharts() {
  for (const [element, chart] of charts) {
    if (element.isConnected) continue;
    resizes.unobserve(element);
    chart.destroy();
    charts.delete(element);
  }
  for (const element of document.querySelectorAll('[data-chart]:empty')) {
    charts.set(element, drawChart(element));
    resizes.observe(element);
  }
}

document.addEventListener('DOMContentLoaded', drawCharts);
document.addEventListener('htmx:afterSwap', drawCharts);
