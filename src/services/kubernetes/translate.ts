/** Translates a Prometheus Operator object into the contents of Prometheus' configuration files. */
import { groupDocument, parseRuleFile } from '../../alerts/rules/index.ts';
import { alertmanagerConfig } from './alertmanager_config.ts';
import type { ObjectContext } from './job_settings.ts';
import { podMonitorJobs, serviceMonitorJobs } from './monitors.ts';
import { probeJobs } from './probe.ts';
import { scrapeConfigJobs } from './scrape_config.ts';
import { type Json, Spec } from './spec.ts';

export const operatorKinds = ['ServiceMonitor', 'PodMonitor', 'Probe', 'PrometheusRule'] as const;
/** Read only on request, because they need further permissions. */
export const extraOperatorKinds = ['ScrapeConfig', 'AlertmanagerConfig', 'PrometheusServiceLevel'] as const;
export const sloApiVersion = 'sloth.slok.dev/v1';
export type OperatorKind = (typeof operatorKinds | typeof extraOperatorKinds)[number];

export interface Translation {
  readonly scrapeConfigs: readonly Json[];
  readonly ruleGroups: readonly Json[];
  readonly alertmanager?: Json | undefined;
  /** The paths of the fields that have no effect. */
  readonly ignoredFields: readonly string[];
}

const jobTranslators = {
  ServiceMonitor: serviceMonitorJobs,
  PodMonitor: podMonitorJobs,
  Probe: probeJobs,
  ScrapeConfig: scrapeConfigJobs,
};

const setFields = (spec: Spec): Json =>
  Object.fromEntries(spec.fields().map((field) => [field, spec.value(field)]));

function ruleGroup(group: Spec): Json {
  // Only Thanos uses partial_response_strategy; the operator removes it for Prometheus.
  return {
    ...setFields(group),
    partial_response_strategy: undefined,
    // Not in the resource's schema; an object must not choose a tenant.
    tenant: undefined,
    rules: group.objects('rules').map(setFields),
  };
}

/** Expanded here, so that an enforced namespace label applies to the rules. They are checked afterwards, like any others. */
function sloGroups(spec: unknown): Json[] {
  const object = { apiVersion: sloApiVersion, kind: 'PrometheusServiceLevel', spec: spec ?? {} };
  const checks = { validateExpr: () => undefined, validateTemplate: () => undefined };
  return parseRuleFile(JSON.stringify(object), object.kind, checks).map((group) => ({
    ...groupDocument(group),
  }));
}

/** Rejects with an error that names the invalid field. The result still has to pass the configuration decoders. */
export async function translate(
  kind: OperatorKind,
  json: unknown,
  context: ObjectContext,
): Promise<Translation> {
  if (kind === 'PrometheusServiceLevel')
    return { scrapeConfigs: [], ruleGroups: sloGroups(json), ignoredFields: [] };
  const spec = new Spec(json, 'spec');
  const isRule = kind === 'PrometheusRule';
  const isRouting = kind === 'AlertmanagerConfig';
  return {
    alertmanager: isRouting ? await alertmanagerConfig(spec, context) : undefined,
    scrapeConfigs: isRule || isRouting ? [] : await jobTranslators[kind](spec, context),
    ruleGroups: isRule ? spec.objects('groups').map(ruleGroup) : [],
    ignoredFields: spec.unread(),
  };
}
