// The first minute: the next step on an empty cluster, and on the development cluster an example to try.
import { useEffect, useState } from 'preact/hooks';
import { me, post, type Problem } from '../api';
import { fromBase64 } from '../bytes';
import { entryOf, newAttempt, read, write } from '../data';
import { follow } from '../events';
import { previewFlag } from '../flags/routes';
import { count, duration } from '../format';
import { listKeyspaces } from '../keyspace';
import { useLoaded } from '../load';
import { asProblem, Command, Failure, Switch } from '../parts';
import { to } from '../router';
import { overview } from '../state';
import { NewKeyspace } from './keyspaces';

const [keyspace, flag] = ['example-flags', 'checkout'];

export function Start() {
    const isDevelopment = me.value!.developmentNodes.length > 0;
    const [isCreating, setCreating] = useState(false);
    const { busy, problem, run } = useAction();

    // Only an empty cluster and the development cluster are asked again.
    const [isSettled, setSettled] = useState(false);
    const { value, again } = useLoaded(async stop => {
        const { keyspaces, next, mayCreate } = await listKeyspaces('', null, stop);
        const isEmpty = next === null && keyspaces.every(one => one.name.startsWith('quicksilver.'));
        const hasExample = isDevelopment && keyspaces.some(one => one.name === keyspace) && await read(keyspace, flag, stop) !== null;
        setSettled(!isEmpty && !isDevelopment);
        return { isEmpty, hasExample, mayCreate };
    }, [], isSettled ? 0 : 5);
    const load = (
        <button type="button" class={value?.isEmpty ? 'main' : 'quiet'} disabled={busy} onClick={() => run(() => post('api/example/load', {}).then(again))}>
            {busy ? 'Loading …' : 'Load an example'}
        </button>
    );
    if (value?.hasExample) {
        return <Example />;
    }

    // Who may not create a keyspace may also not see all of them.
    return !value?.isEmpty || (!value.mayCreate && me.value!.usesToken) ? isDevelopment && value && <>{load}<Failure problem={problem} /></> : (
        <section class="welcome" aria-labelledby="welcome">
            <h2 id="welcome">This cluster has no data yet</h2>
            <p>
                Keys and flags are in keyspaces, of which every region has a copy.
                {isDevelopment && ' The example has a few flags, settings and routes. It shows how a change reaches the regions.'}
            </p>
            <div class="bar">
                {isDevelopment && load}
                {value.mayCreate
                    ? <button type="button" class={isDevelopment ? '' : 'main'} onClick={() => setCreating(true)}>New keyspace</button>
                    : <Command line="qs keyspace create flags" />}
                <a href="#/manual/getting-started/">Getting started</a>
            </div>
            <Failure problem={problem} />
            {isCreating && <NewKeyspace proposal="flags" isForFlags close={() => setCreating(false)} />}
        </section>
    );
}

function useAction() {
    const [busy, setBusy] = useState(false);
    const [problem, setProblem] = useState<Problem | null>(null);
    const run = (act: () => Promise<unknown>) => {
        if (!busy) {
            setBusy(true);
            setProblem(null);
            void act().catch(error => setProblem(asProblem(error))).finally(() => setBusy(false));
        }
    };
    return { busy, problem, run };
}

/** What one node serves of the flag. */
interface Arrival {
    revision: number | null;
    isOn: boolean;

    /** Since the hub took the change; null if that was before this page watched. */
    seconds: number | null;
}

function useArrival(region: string): Arrival | null {
    const [arrival, setArrival] = useState<Arrival | null>(null);
    useEffect(() => follow(
        () => `api/example/arrivals/${region}`, event => setArrival(JSON.parse(event.data) as Arrival), () => setArrival(null), 60), [region]);
    return arrival;
}

function Example() {
    const [, ...regions] = me.value!.developmentNodes;
    const { value: saved, again } = useLoaded(stop => previewFlag(keyspace, flag, { value: null, fields: {}, isOn: null }, stop), [], 2);
    const { problem, run } = useAction();
    const isOn = saved?.saved?.isOn === true;
    const turn = async (on: boolean) => {
        const next = await previewFlag(keyspace, flag, { value: null, fields: {}, isOn: on });
        const base = next.entry && entryOf(next.entry);
        await write(keyspace, flag, fromBase64(next.value), base, newAttempt(base)).finally(again);
    };
    const { gateway, http } = regions[0]!;
    return (
        <section class="welcome" aria-labelledby="welcome">
            <h2 id="welcome">Try it</h2>
            <p>Switch the flag, and see it arrive. Then pause a region and switch again: the region still answers, and catches up when it resumes.</p>
            <div class="places">
                <div>
                    <h3>The hub takes the change</h3>
                    {saved && <Switch on={isOn} name={`${flag} is on`} label={`${flag}: ${isOn ? 'on' : 'off'}`} change={on => run(() => turn(on))} />}
                </div>
                {regions.map(({ region }) => <Place key={region} region={region} latest={Number(saved?.entry?.revision ?? 0)} />)}
            </div>
            <Failure problem={problem} />
            <p>
                Also try <a href={to.flags(keyspace)}>a flag for 25 % of the users</a>, <a href={to.keys('example-settings')}>settings</a>,
                and <a href={to.keys('example-routes')}>routes that reach one region after the other</a>.
            </p>
            <details>
                <summary>Connect an application to {regions[0]!.region}</summary>
                <section>
                    <p>In .NET, with <a href="#/manual/getting-started/2-create-the-application">the packages</a>:</p>
                    <Command line={'builder.AddQuicksilverConfiguration("example-settings");'} />
                    <Command line={`builder.AddQuicksilverFeatureManagement("${keyspace}");`} />
                    <Command line={`dotnet run -- --ConnectionStrings:quicksilver=${http}`} />
                    <p>In any language, and in the clone:</p>
                    <Command line={`curl ${http}/v1/${keyspace}/${flag}`} />
                    <Command line={`./qs get ${keyspace} ${flag} --gateway ${gateway}`} />
                </section>
            </details>
        </section>
    );
}

/** @param latest The revision of the flag at the hub. */
function Place({ region, latest }: { region: string; latest: number }) {
    const arrival = useArrival(region);
    const { problem, run } = useAction();

    // The overview is some seconds old, so it decides only after it has shown what was asked for.
    const reported = overview.value?.regions.find(one => one.region === region)?.state === 'paused';
    const [asked, setAsked] = useState<boolean | null>(null);
    useEffect(() => setAsked(old => old === reported ? null : old), [reported]);
    const isPaused = asked ?? reported;
    const steer = () => post(`api/replication/${isPaused ? 'resume' : 'pause'}`, isPaused ? { region } : { region, confirm: region, for: '10m' })
        .then(() => setAsked(!isPaused));
    return (
        <div>
            <h3>Region {region}{isPaused && ', paused'}</h3>
            <p role="status">
                {arrival === null ? 'Not known' : <><span class={`pill ${arrival.isOn ? 'on' : 'off'}`}>{arrival.isOn ? 'On' : 'Off'}</span>{' '}
                    {(arrival.revision ?? 0) < latest ? <span class="late">still serves the earlier value</span>
                        : arrival.seconds === null ? 'as at the hub'
                        : `arrived after ${arrival.seconds < 1 ? `${count(arrival.seconds * 1000)} ms` : duration(arrival.seconds)}`}</>}
            </p>
            <button type="button" onClick={() => run(steer)}>{isPaused ? 'Resume' : 'Pause'} {region}</button>
            <Failure problem={problem} />
        </div>
    );
}
