import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { skipWithoutPeers as skip } from '../programs.ts';
import {
  assertNoNewLint,
  assertRefuses,
  differences,
  scrape,
  startExporter,
  startPair,
  upstreamNodeFlags,
  writeFiles,
} from './harness.ts';

const only = (...names: string[]): string[] => [
  '--collector.disable-defaults',
  ...names.map((name) => `--collector.${name}`),
];

test('this machine looks the same as through node_exporter', { skip }, async (context) => {
  // Other tests create and remove network interfaces and mounts meanwhile.
  const [ours, real] = await startPair(context, 'node', [
    '--no-collector.systemd',
    '--collector.filesystem.mount-points-include=^/$',
    '--collector.netdev.device-include=^lo$',
    '--collector.netclass.ignored-devices=^([^l]|l[^o])',
    `--collector.textfile.directory=${writeFiles(context, {})}`,
  ]);
  const before = await scrape(`${real.url}/metrics`);
  const actual = await scrape(`${ours.url}/metrics`);
  const after = await scrape(`${real.url}/metrics`);
  const families = [...after.types.keys()].filter((name) => name.startsWith('node_'));
  const missing = families.filter((name) => !actual.types.has(name));
  context.diagnostic(`${missing.length} of ${families.length} families are missing: ${missing.join(' ')}`);
  assert.ok(missing.length <= families.length / 10);
  // The original knows fewer meminfo fields, and on some kernels reports rotational="0" where sysfs says 1.
  const isCompared = (series: string): boolean =>
    /^node_(?!scrape|exporter|arp|disk_info)/.test(series) &&
    [actual, after].every(({ types }) => types.has(series.replace(/\{.*/, '')));
  const [ourDisks, realDisks] = [actual, after].map(({ text }) =>
    text
      .replace(/rotational="\d"/g, '')
      .match(/^node_disk_info.*/gm)
      ?.sort(),
  );
  assert.deepEqual(ourDisks, realDisks);
  const volatile =
    /_total|^node_(memory_(?!MemTotal)|load|netstat|vmstat|sockstat|procs|nf_|udp|softnet|hwmon|thermal|cool|cpu)|time_seconds$|free|avail|allocated|io_now/;
  assert.deepEqual(differences(actual, after, isCompared, volatile), []);
  for (const [series, value] of actual.values) {
    if (!isCompared(series) || !/_total|vmstat|Segs|Octets/.test(series)) continue;
    // Idle and iowait times can step back.
    const slack = series.includes('seconds') ? 3 : 0;
    assert.ok(
      value >= Number(before.values.get(series)) - slack && value <= Number(after.values.get(series)) + slack,
      series,
    );
  }
  await assertNoNewLint(actual, after);
});

const inDirectory = (directory: string, files: object) =>
  Object.fromEntries(Object.entries(files).map(([name, value]) => [`${directory}/${name}`, `${value}\n`]));

const hardware = {
  ...inDirectory('proc', {
    loadavg: '0.25 1.50 3.00 1/100 42',
    meminfo: 'MemTotal: 2048 kB\nActive(anon): 12 kB\nHugePages_Total: 3',
    schedstat: 'version 15\ntimestamp 1\ncpu0 1 0 2 3 4 5 6000000000 700000000 8',
    mdstat: `Personalities : [raid1]
md0 : active raid1 sda1[0] sdb1[1](F) sdc1[2] sdd1[3](S)
      1000 blocks [2/1] [U_]
      [=>.......]  recovery = 10.0% (100/1000) finish=1.0min speed=10K/sec

md1 : active raid0 sde1[0] sdf1[1]
      2000 blocks 64k chunks

md2 : inactive raid0 sdg1[0]
      500 blocks

md3 : inactive raid1 sdh1[0](S)
      500 blocks [2/2] [UU]

unused devices: <none>`,
  }),
  ...inDirectory('sys/class/hwmon/hwmon0', {
    name: 'board',
    temp1_input: 41500,
    temp1_crit_alarm: 0,
    temp1_label: 'Core 0',
    fan2_input: 900,
    in0_max: 1200,
  }),
  ...inDirectory('sys/class/thermal/thermal_zone0', { type: 'acpitz', temp: 39000, policy: 'step_wise' }),
  ...inDirectory('sys/class/dmi/id', { sys_vendor: 'Acme "Inc"', bios_version: '1.2', chassis_type: 1 }),
  'etc/os-release': 'NAME="Some Linux"\nID=some\nVERSION_ID="3.19.1"\n',
  'text/good.prom':
    '# TYPE job_seconds histogram\njob_seconds_bucket{le="+Inf"} 2\njob_seconds_sum 3\njob_seconds_count 2\njob_ok{ b="}\\"\\n", a="ü",} 1e3\n',
  'text/broken.prom': 'job_lost 1\njob_broken{ 1\n',
  'text/timestamp.prom': 'job_stamped 1 1700000000000\n',
  'text/truncated.prom': 'job_cut 12',
};

test('RAID, sensors and text files give the same samples as node_exporter', { skip }, async (context) => {
  const root = writeFiles(context, hardware);
  const [ours, real] = await startPair(context, 'node', [
    ...upstreamNodeFlags,
    ...only(
      'loadavg',
      'meminfo',
      'schedstat',
      'mdadm',
      'hwmon',
      'thermal_zone',
      'dmi',
      'os',
      'textfile',
      'vmstat',
    ),
    `--path.rootfs=${root}`,
    `--path.procfs=${root}/proc`,
    `--path.sysfs=${root}/sys`,
    `--collector.textfile.directory=${root}/te*`,
  ]);
  for (const query of ['', 'collect[]=mdadm&collect[]=os', 'exclude[]=hwmon']) {
    const actual = await scrape(`${ours.url}/metrics?${query}`);
    assert.equal(actual.values.get('node_md_disks{device="md0",state="failed"}'), 1);
    assert.deepEqual(
      differences(
        actual,
        await scrape(`${real.url}/metrics?${query}`),
        (series) => /^(job|node)_(?!exporter)/.test(series),
        /duration/,
      ),
      [],
    );
  }
  assert.equal((await fetch(`${ours.url}/metrics?collect[]=cpu`)).status, 400);
});

test('a hung collector costs only itself, and the web configuration applies', {
  skip: process.platform !== 'linux',
}, async (context) => {
  const root = writeFiles(context, { 'class/hwmon/hwmon0/name': 'hung', 'web.yml': '{}' });
  execFileSync('mkfifo', [`${root}/class/hwmon/hwmon0/temp1_input`]);
  const { url } = await startExporter(context, 'ours', 'node', [
    ...only('hwmon', 'loadavg'),
    `--path.sysfs=${root}`,
    '--collector.filesystem.mount-timeout=1ms',
    `--web.config.file=${root}/web.yml`,
  ]);
  writeFileSync(`${root}/web.yml`, `basic_auth_users: { me: "${hashSync('secret', 4)}" }`);
  const login = (password: string) => ({ authorization: `Basic ${btoa(`me:${password}`)}` });
  for (const headers of [{}, login('wrong')])
    assert.equal((await fetch(`${url}/metrics`, { headers })).status, 401);
  const { values } = await scrape(`${url}/metrics`, login('secret'));
  assert.equal(values.get('node_scrape_collector_success{collector="hwmon"}'), 0);
  assert.ok(values.has('node_load1'));
});

test('an unsupported collector or option is an error that names it', async () => {
  await assertRefuses(['node', '--collector.systemd'], /systemd collector is not supported/);
  await assertRefuses(['node', '--collector.cpu.info'], /unknown option '--collector.cpu.info'/);
});

test('a type conflict drops only the conflicting series of a text file', async (context) => {
  const directory = writeFiles(context, {
    'a.prom':
      'node_load1 99\nnode_time_seconds 99\nnode_exporter_build_info 99\nx 1\n# TYPE s summary\ns_count 1\n',
    'b.prom': '# TYPE x counter\nx{f="b"} 99\ns_count{f="b"} 99\nnode_textfile_scrape_error 99\nother 2\n',
  });
  const exporter = await startExporter(context, 'ours', 'node', [
    ...only('loadavg', 'textfile', 'time'),
    `--collector.textfile.directory=${directory}`,
  ]);
  const { values, text } = await scrape(`${exporter.url}/metrics`);
  assert.doesNotMatch(text, /^(?!process_)\w.* 99$/m);
  assert.deepEqual(
    ['x', 's_count', 'other', 'node_textfile_scrape_error'].map((series) => values.get(series)),
    [1, 1, 2, 0],
  );
  assert.ok(values.has('node_load1') && values.has('node_time_seconds'));
});
