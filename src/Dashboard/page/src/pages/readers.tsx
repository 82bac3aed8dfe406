// Which instance uses which revision of a keyspace.
import type { Level } from '../api';
import { count, duration } from '../format';
import { Heading } from '../frame';
import type { OpenKeyspace } from '../keyspace';
import { Badge, Stat } from '../look';
import { Command, Failure, Old } from '../parts';
import { type Instance, type Readers, useReaders } from '../rollouts';
import { Shown } from '../shown';

const levels: Record<Instance['health'], Level> = {
    healthy: 'ok', unhealthy: 'failed', silent: 'silent', starting: 'unspecified', crashed: 'failed',
};

export const totalOf = (readers: Readers, what: 'all' | 'healthy' | 'current'): number =>
    readers.counts.reduce((sum, one) => sum + one[what], 0);

export function ReadersPage({ keyspace: open }: { keyspace: OpenKeyspace }) {
    const keyspace = open.name;
    const { value: readers, at, problem } = useReaders(keyspace);
    const all = readers === null ? 0 : totalOf(readers, 'all');
    return (
        <>
            <Heading of={open} tab="Readers" />
            <Failure problem={problem} />
            {readers === null ? problem === null && <p class="none">Asking the nodes …</p> : (
                <>
                    <NotAsked of={readers} />
                    {all === 0 ? (
                        <p class="none">No instance has reported. The packages for configuration and feature flags report by themselves.</p>
                    ) : (
                        <>
                            <dl class="stats">
                                <Stat name="Instances">{count(all)} <Old seconds={0} since={at} /></Stat>
                                <Share name="Healthy" some={totalOf(readers, 'healthy')} all={all} />
                                <Share name="Up to date" some={totalOf(readers, 'current')} all={all} />
                            </dl>
                            <section class="card"><Instances of={readers.instances} /></section>
                        </>
                    )}
                    <p>
                        {all > readers.instances.length && `These are the first ${count(readers.instances.length)}. `}
                        On the command line: <Command line={`qs readers ${keyspace}`} />
                    </p>
                </>
            )}
        </>
    );
}

const Share = ({ name, some, all }: { name: string; some: number; all: number }) =>
    <Stat name={name} tone={some < all ? 'attention' : 'plain'}>{count(some)} <small>of {count(all)}</small></Stat>;

export const NotAsked = ({ of }: { of: Readers }) => of.notAskedCount === 0 ? null : (
    <div class="notice attention">
        <div>
            <p>Not all nodes answered, so readers may be missing, or may wrongly seem silent.</p>
            {of.notAsked.map(line => <p key={line}><Shown of={line} /></p>)}
            {of.notAskedCount > of.notAsked.length && <p>And {count(of.notAskedCount - of.notAsked.length)} more.</p>}
        </div>
    </div>
);

export const Instances = ({ of }: { of: Instance[] }) => (
    <table class="instances">
        <thead>
            <tr>
                <th>Instance</th><th>Health</th><th>Region</th><th class="more">Reads</th><th class="n">Revision</th>
                <th class="n more">Last report</th>
            </tr>
        </thead>
        <tbody>
            {of.map((one, i) => (
                <tr key={i} class={levels[one.health]}>
                    <th scope="row" class="long">
                        <Shown of={one.name} />
                        {one.principal !== '' && <small> as <Shown of={one.principal} /></small>}
                    </th>
                    <td><Badge tone={levels[one.health]}>{one.health}</Badge> <Shown of={one.problem} /></td>
                    <td>{one.region}</td>
                    <td class="more">{one.keyspace}</td>
                    <td class="n">{count(one.revision)}{!one.isCurrent && <div class="old">not the latest</div>}</td>
                    <td class="n more">{duration(one.age)} ago</td>
                </tr>
            ))}
        </tbody>
    </table>
);
