import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { ConfigReloader } from './config_reloader.ts';
import { ConfigSource } from './config_source.ts';
import type { LoadedConfig } from './load_config.ts';

const job = (name: string): string => `scrape_configs: [{job_name: ${name}}]\n`;
const settle = async (): Promise<void> => {
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
};

class World {
  readonly clock = new VirtualClock();
  readonly files = new Map<string, string>();
  readonly applied: string[] = [];
  refusal: Error | undefined;
  readonly source = new ConfigSource(
    { prometheus: '/p.yml', alertmanager: '' },
    {
      readText: async (path) => {
        const text = this.files.get(path);
        if (text === undefined) throw new Error(`open ${path}: no such file or directory`);
        return text;
      },
      glob: async (pattern) =>
        [...this.files.keys()].filter((path) => path.startsWith(pattern.replace('*', ''))),
    },
    [],
    { REGION: 'eu' },
  );
  readonly reloader = new ConfigReloader({
    source: this.source,
    offer: (config) => this.apply(config),
    clock: this.clock,
    log: silentLogger,
  });

  async apply(config: LoadedConfig): Promise<void> {
    if (this.refusal !== undefined) throw this.refusal;
    this.applied.push(config.prometheus.scrapeConfigs.map(({ jobName }) => jobName).join(' '));
  }

  static async started(text: string): Promise<World> {
    const world = new World();
    world.files.set('/p.yml', text);
    const config = await world.source.load();
    await world.reloader.start(config, () => world.apply(config));
    return world;
  }

  async refused(): Promise<string> {
    const error = await this.reloader.reload().then(
      () => undefined,
      (reason: unknown) => reason,
    );
    assert.ok(error instanceof Error);
    return error.message;
  }
}

test('a bad file changes nothing and is named with its line, in one line', async () => {
  const world = await World.started(job('a'));
  const goodMs = world.reloader.status.lastConfigMs;
  world.clock.advance(5_000);
  world.files.set('/p.yml', 'foo: 1\nglobal: {scrape_interval: 5x}\n');
  assert.equal(
    await world.refused(),
    'couldn\'t load configuration (--config.file="/p.yml"): parsing YAML file /p.yml: ' +
      'line 1: foo: unknown field "foo"; line 2: global.scrape_interval: unknown unit "x" in duration "5x"',
  );
  assert.deepEqual(world.reloader.status, { isLastReloadGood: false, lastConfigMs: goodMs });
  world.files.delete('/p.yml');
  assert.equal(
    await world.refused(),
    'couldn\'t load configuration (--config.file="/p.yml"): open /p.yml: no such file or directory',
  );
  world.files.set('/p.yml', job('b'));
  world.refusal = new Error('unable to read CA cert');
  assert.equal(
    await world.refused(),
    'one or more errors occurred while applying the new configuration (--config.file="/p.yml"): unable to read CA cert',
  );
  world.refusal = undefined;
  await world.reloader.reload();
  assert.deepEqual(world.applied, ['a', 'b']);
  assert.deepEqual(world.reloader.status, { isLastReloadGood: true, lastConfigMs: goodMs + 5_000 });
});

test('a reload requested during the start waits until the start succeeds or fails', async () => {
  const world = new World();
  world.files.set('/p.yml', job('a'));
  const config = await world.source.load();
  const early = world.reloader.reload();
  await settle();
  assert.deepEqual(world.applied, []);
  await world.reloader.start(config, () => world.apply(config));
  await early;
  assert.deepEqual(world.applied, ['a', 'a']);

  const failing = new World();
  const never = failing.reloader.reload();
  failing.reloader.stop();
  await assert.rejects(never, /stopping/);
});

test('a file that changes is loaded by itself, also one that is only named or appears', async () => {
  const world = await World.started(`scrape_config_files: [jobs/*]\n${job('a')}`);
  world.reloader.watch(30_000);
  const tick = async (): Promise<string[]> => {
    world.clock.advance(30_000);
    await settle();
    return world.applied.splice(0);
  };
  assert.deepEqual(await tick(), ['a'], 'the first');
  assert.deepEqual(await tick(), []);
  world.files.set('/jobs/b.yml', job('b'));
  assert.deepEqual(await tick(), ['a b']);
  world.files.set('/jobs/b.yml', job('c'));
  assert.deepEqual(await tick(), ['a c']);
  assert.deepEqual(await tick(), []);
  world.reloader.stop();
  world.files.delete('/jobs/b.yml');
  assert.deepEqual(await tick(), []);
  assert.equal(world.clock.pending, 0);
});

test('a changed file that is refused is tried again each time, until it is taken', async () => {
  const world = await World.started(job('a'));
  world.reloader.watch(1);
  world.applied.length = 0;
  world.files.set('/p.yml', job('b'));
  world.refusal = new Error('no');
  for (let i = 0; i < 2; i++) {
    world.clock.advance(1_000);
    await settle();
    assert.equal(world.reloader.status.isLastReloadGood, false);
  }
  world.refusal = undefined;
  world.clock.advance(1_000);
  await settle();
  assert.deepEqual(world.applied, ['b']);
  world.reloader.stop();
});

test('a file that has become empty is reloaded only on request', async () => {
  const config = `scrape_config_files: [jobs/*]\nrule_files: [rules/*]\n${job('a')}`;
  const world = await World.started(config);
  const tick = async (): Promise<string[]> => {
    world.clock.advance(1_000);
    await settle();
    return world.applied.splice(0);
  };
  const texts = { '/p.yml': config, '/jobs/b.yml': job('b'), '/rules/r.yml': 'groups: []' };
  for (const [path, text] of Object.entries({ ...texts, '/rules/new.yml': '' })) world.files.set(path, text);
  world.reloader.watch(1_000);
  assert.deepEqual(await tick(), ['a', 'a b']);
  for (const [path, text] of Object.entries(texts)) {
    for (const blank of ['', ' \r\n']) {
      world.files.set(path, blank);
      assert.deepEqual([await tick(), await tick()], [[], []]);
      assert.match(`${world.reloader.problems()[0]?.message}`, RegExp(`${path} has become empty`));
    }
    world.files.set(path, text);
    assert.deepEqual([await tick(), world.reloader.problems()], [['a b'], []]);
  }
  world.files.set('/jobs/b.yml', '# No jobs.');
  assert.deepEqual(await tick(), ['a']);
  world.files.set('/p.yml', '');
  await world.reloader.reload();
  assert.deepEqual([await tick(), world.reloader.problems()], [[''], []]);
  world.reloader.stop();
});

test('a rule file that is named and has gone is reloaded only on request, unlike one that matched a pattern', async () => {
  const world = await World.started(`rule_files: [/named.yml, /rules/*]\n${job('a')}`);
  for (const path of ['/named.yml', '/rules/r.yml']) world.files.set(path, 'groups: []');
  const reload = (): Promise<void> => world.reloader.reload({ isAutomatic: true });
  await reload();
  world.files.delete('/rules/r.yml');
  await reload();
  world.files.delete('/named.yml');
  await assert.rejects(reload(), /named.yml has become empty or is gone/);
  await world.reloader.reload();
  await reload();
});

test('an emptied file is read without a request if the node that was asked has the same files', async () => {
  const [asked, peer] = [await World.started(job('a')), await World.started(job('a'))];
  for (const world of [asked, peer]) world.files.set('/p.yml', '');
  await assert.rejects(
    peer.reloader.reload({ isAutomatic: true, expectedHash: 'other' }),
    /has become empty/,
  );
  await peer.reloader.reload({ isAutomatic: true, expectedHash: (await asked.source.load()).hash });
  assert.deepEqual(peer.applied, ['a', '']);
});

test('a reload of alertmanager.yml neither reads prometheus.yml nor makes up for its failure', async () => {
  const world = await World.started(job('a'));
  world.files.set('/p.yml', job('b'));
  await world.reloader.reload({ only: 'alertmanager' });
  world.files.set('/p.yml', 'foo: 1');
  await world.refused();
  await world.reloader.reload({ only: 'alertmanager' });
  assert.deepEqual([world.applied, world.reloader.status.isLastReloadGood], [['a', 'a', 'a'], false]);
});

test('external labels take the environment of the node', async () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: that is the syntax of the file
  const world = await World.started('global: {external_labels: {region: "${REGION}"}}\n');
  const { prometheus } = await world.source.load();
  assert.deepEqual(prometheus.global.externalLabels, { region: 'eu' });
});
