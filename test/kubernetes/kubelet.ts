/**
 * Runs the chart's pods as processes, with the arguments, environment, volumes and token that the API server has for
 * them. Mount paths move into a directory, and wildcard addresses and Service names become loopback addresses.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../scenario/api.ts';
import { Child } from '../scenario/child.ts';
import { type ControlPlane, namespace } from './control_plane.ts';

export const waitMs = 120_000;
const program = join(import.meta.dirname, '../../bin/torchring');
const accountPath = '/var/run/secrets/kubernetes.io/serviceaccount';

type Data = Record<string, string>;

interface Container {
  args: string[];
  env: { name: string; valueFrom: { fieldRef: { fieldPath: string } } }[];
  envFrom: [{ configMapRef: { name: string } }];
  ports: { name: string; containerPort: number }[];
  volumeMounts: { name: string; mountPath: string }[];
  readinessProbe: { httpGet: { path: string; port: string } };
}

interface PodTemplate {
  metadata: object;
  spec: {
    serviceAccountName: string;
    containers: [Container];
    volumes: { name: string; configMap?: { name: string }; secret?: { secretName: string } }[];
  };
}

export class Kubelet {
  readonly #api: ControlPlane;
  readonly #root: string;
  readonly #addresses = new Map<string, string>();
  readonly pods: Map<string, Child> = new Map();
  #starts = 0;

  constructor(api: ControlPlane) {
    this.#api = api;
    this.#root = join(api.directory, 'pods');
  }

  async template(resource = 'statefulset/torchring'): Promise<PodTemplate> {
    return (await this.#api.get<{ spec: { template: PodTemplate } }>(resource)).spec.template;
  }

  address(pod: string): string {
    return this.#addresses.get(pod) ?? assert.fail(`${pod} was never started`);
  }

  /** Writes the current ConfigMaps and Secrets, and a new service account token. */
  async syncVolumes(): Promise<void> {
    const { spec } = await this.template();
    this.#write(accountPath, {
      namespace,
      token: await this.#api.kubectl('create', 'token', spec.serviceAccountName),
      'ca.crt': readFileSync(join(this.#api.directory, 'ca.crt'), 'utf8'),
    });
    for (const { name, mountPath } of spec.containers[0].volumeMounts) {
      const { configMap, secret } = spec.volumes.find((volume) => volume.name === name) ?? {};
      if (configMap) this.#write(mountPath, await this.#data(`configmap/${configMap.name}`));
      if (secret) this.#write(mountPath, await this.#data(`secret/${secret.secretName}`), atob);
    }
  }

  async #data(resource: string): Promise<Data> {
    return (await this.#api.get<{ data: Data }>(resource)).data;
  }

  #write(mountPath: string, files: Data, decode = (text: string) => text): void {
    const directory = this.#root + mountPath;
    mkdirSync(directory, { recursive: true });
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(directory, 'next'), decode(text).replaceAll(accountPath, this.#root + accountPath));
      renameSync(join(directory, 'next'), join(directory, name));
    }
  }

  /** Starts pods of the StatefulSet, each at a new address, and waits until their readiness probes pass. */
  async start(...ordinals: number[]): Promise<void> {
    for (const ordinal of ordinals) this.#addresses.set(`torchring-${ordinal}`, `127.0.1.${++this.#starts}`);
    const template = await this.template();
    const variables = await this.#data(
      `configmap/${template.spec.containers[0].envFrom[0].configMapRef.name}`,
    );
    const [service, port] = variables['TORCHRING_CLUSTER_JOIN']?.split(':') ?? [];
    assert.equal(service, `torchring-headless.${namespace}.svc`);
    const environment = {
      ...variables,
      TORCHRING_CLUSTER_JOIN: [...this.#addresses.values()].map((ip) => `${ip}:${port}`).join(','),
      TORCHRING_SERVICE_ACCOUNT_DIR: this.#root + accountPath,
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: new URL(this.#api.url).port,
    };
    await Promise.all(ordinals.map((ordinal) => this.#startPod(ordinal, template, environment)));
  }

  async #startPod(ordinal: number, { metadata, spec }: PodTemplate, environment: Data): Promise<void> {
    const [name, nodeName] = [`torchring-${ordinal}`, `worker-${ordinal}`];
    const podIP = this.address(name);
    const [{ args, env, ports, readinessProbe }] = spec.containers;
    const fields: Data = { 'metadata.name': name, 'status.podIP': podIP, 'spec.nodeName': nodeName };
    const variables = new Map(
      env.map((each) => [`$(${each.name})`, fields[each.valueFrom.fieldRef.fieldPath]]),
    );
    const words = args.map((arg) =>
      arg
        .replaceAll(
          /\$\(\w+\)/g,
          (variable) => variables.get(variable) ?? assert.fail(`${variable} is not set`),
        )
        .replace('=0.0.0.0:', `=${podIP}:`)
        .replace('=/etc/', `=${this.#root}/etc/`)
        .replace('=/data/', `=${this.#root}/${name}/`),
    );
    if (!this.pods.has(name)) {
      const volumes = [
        ...spec.volumes,
        { name: 'data', persistentVolumeClaim: { claimName: `data-${name}` } },
      ];
      await this.#api.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { ...metadata, name, namespace },
        spec: { ...spec, nodeName, volumes },
      });
    }
    const within = ['env', ...Object.entries(environment).map((entry) => entry.join('='))];
    const child = new Child(name, [program, ...words], join(this.#root, `${name}.log`), within);
    this.pods.set(name, child);
    child.start();
    await this.#api.setStatus(`pod/${name}`, { phase: 'Running', podIP, podIPs: [{ ip: podIP }] });
    const { path, port } = readinessProbe.httpGet;
    const url = `http://${podIP}:${ports.find((each) => each.name === port)?.containerPort}${path}`;
    await until(`${name} is ready`, waitMs, async () => {
      const response = await fetch(url);
      const text = await response.text();
      if (!response.ok) throw new Error(text);
      return true;
    });
  }

  /** Waits for the Job, runs its container until it succeeds, and marks the Job complete. */
  async runJob(name: string): Promise<void> {
    const { spec } = await until(`job ${name} exists`, waitMs, () => this.template(`job/${name}`));
    const args = spec.containers[0].args.map((arg) =>
      arg.replace(`//torchring.${namespace}.svc:`, `//${this.address('torchring-0')}:`),
    );
    assert.ok(args.some((arg) => arg.startsWith('--url=http://127.')));
    await until(`job ${name} succeeds`, waitMs, () =>
      promisify(execFile)(process.execPath, [program, ...args], { timeout: waitMs }),
    );
    const now = new Date().toISOString();
    const conditions = ['SuccessCriteriaMet', 'Complete'].map((type) => ({ type, status: 'True' }));
    await this.#api.setStatus(`job/${name}`, {
      startTime: now,
      completionTime: now,
      succeeded: 1,
      conditions,
    });
  }
}
