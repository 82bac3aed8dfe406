// One flag: who has it, its form, what a change would do, a user to try, and its history.
import { useState } from 'preact/hooks';
import { bytesOf, type KeyId, toBase64, toBytes, toText } from '../bytes';
import { CopyToKeyspace } from '../flags/copy';
import { DeleteFlag, UsedBy, useSegmentUse } from '../flags/delete';
import { type Draft, refreshSeconds, useDraft } from '../flags/draft';
import { FlagFields, OnSwitch } from '../flags/fields';
import { KillButton, type Killed, KilledNotice } from '../flags/kill';
import { hasReview, Review, Warnings, Words } from '../flags/review';
import { NewFlag } from '../flags/new';
import { describeFlag, listSegments, tryFlag, type User } from '../flags/routes';
import { SegmentFields } from '../flags/segment';
import { nameOf, Outcome, prefixesOf, UserForm } from '../flags/user';
import { Notices } from '../frame';
import { Definition } from '../keys/definition';
import { GitNotice } from '../keys/git';
import { may, mayEdit, type OpenKeyspace } from '../keyspace';
import { caveatOf, RingState, SegmentCaveat, useStandings } from '../live';
import { hasSettled, useLoaded } from '../load';
import { Fact, Failure } from '../parts';
import { lastFlags } from '../returning';
import { to } from '../router';
import { plainKey, Shown, ShownKey } from '../shown';
import { Everywhere } from './everywhere';
import { History } from './history';

const dateTime = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'short' });

export function FlagPage({ keyspace, id }: { keyspace: OpenKeyspace; id: KeyId }) {
    const { name, source } = keyspace;
    const draft = useDraft(source, id, null);
    const { preview } = draft;
    const revision = draft.entry?.revision ?? 0;
    const isReading = preview === null && draft.problem === null;
    const { standings, isSettled, problem, again } = useStandings(keyspace, id, isReading ? null : revision);
    const [killed, setKilled] = useState<Killed | null>(null);
    const mayWrite = mayEdit(keyspace, id);
    const isSegment = preview?.base.isSegment === true;
    const listed = useLoaded(stop => listSegments(source, plainKey(id), stop), [source, id], 5 * refreshSeconds);
    const segments = listed.value ?? [];
    const use = useSegmentUse(keyspace, id, isSegment).value;
    const [dialog, setDialog] = useState<'copy' | 'keyspace' | 'delete' | null>(null);
    const opens = (which: typeof dialog, label: string) =>
        draft.entry !== null && <button type="button" class="quiet" onClick={() => setDialog(which)}>{label}</button>;
    const close = () => setDialog(null);
    const onKilled = (result: Killed) => {
        setKilled(result);
        draft.forget();
        again();
    };

    // They appear together, and not after the form: one that came later would move the others from under the pointer.
    const actions = (
        <>
            {mayWrite && opens('copy', 'Copy')}
            {opens('keyspace', 'Copy to a keyspace')}
            {mayWrite && opens('delete', 'Delete')}
            {isSegment && <a href={to.flags(name, '', '', { segment: plainKey(id).replace(/^.*?(?=segments\/)/, '') })}>Flags that target it</a>}
            <a href={to.key(name, id)}>Open as a key</a>
            <KillButton keyspace={keyspace} id={id} metadata={draft.entry?.metadata} standings={standings} done={onKilled} />
        </>
    );
    return (
        <>
            <nav class="crumbs" aria-label="Where this is"><a href={lastFlags(name)}>Flags in {name}</a></nav>
            <div class="bar">
                <h1 class="key"><ShownKey id={id} /></h1>
                <span class="grow" />
                {isSettled && actions}
            </div>
            {dialog === 'copy' && <NewFlag keyspace={keyspace} proposal={`${plainKey(id)}-copy`} copied={draft.entry!.value} close={close} />}
            {dialog === 'keyspace' && <CopyToKeyspace keyspace={keyspace} id={id} close={close} />}
            {dialog === 'delete' && draft.entry !== null && preview?.saved
                && <DeleteFlag keyspace={keyspace} id={id} entry={draft.entry} view={preview.saved} refresh={draft.forget} close={close} />}
            <Notices of={keyspace} />
            {killed !== null && <KilledNotice keyspace={name} id={id} of={killed} standings={standings} />}
            <Failure problem={draft.problem ?? problem} />
            {preview === null || !isSettled || !hasSettled(listed) ? draft.problem === null && <p class="none">Reading …</p> : (
                <div class="flag">
                    {/* Only the saved flag is described here. Text that changed with an edit would move the form below. */}
                    <section class="current" aria-label="Who has it">
                        {preview.saved === null
                            ? standings.some(one => one.view !== null)
                                ? <p class="late">This flag is deleted, but readers still have it.</p>
                                : <p>This {isSegment ? 'segment' : 'flag'} does not exist{mayWrite ? '. Your first change creates it.' : '.'}</p>
                            : <Words of={preview.saved} caveat={caveatOf(keyspace, standings, preview.saved, revision)} />}
                        {preview.savedSegments.map(text => <p key={text} class="soft"><Shown of={text} /></p>)}
                        <SegmentCaveat standings={standings} />
                        {keyspace.seesRings && (
                            <dl class="rings">
                                {standings.map(one => (
                                    <div key={one.name} class="ring">
                                        <dt><b>{one.name}</b> {one.regions}</dt>
                                        <dd><RingState of={one} saved={preview.saved} /></dd>
                                    </div>
                                ))}
                            </dl>
                        )}
                        {preview.saved !== null && <Warnings of={preview.saved} />}
                    </section>
                    {(mayWrite || preview.saved !== null) && (
                        <div class="form card">
                            <GitNotice metadata={draft.entry?.metadata} />
                            <fieldset disabled={!mayWrite}>
                                {!isSegment && (
                                    <div class="bar">
                                        <OnSwitch draft={draft} view={preview.base} name={plainKey(id)} />
                                        {preview.form !== null && <small>While it is on, the rules below decide who has the flag.</small>}
                                    </div>
                                )}
                                {preview.form?.constraints ? <SegmentFields draft={draft} saved={preview.form} />
                                : preview.form !== null ? <FlagFields draft={draft} saved={preview.form} name={plainKey(id)} segments={segments} /> : (
                                    <div class="bar">
                                        A form cannot show this value. Correct its definition below.
                                        {!preview.base.canSwitchOff && !isSegment && (
                                            <button type="button" onClick={() => draft.replace(toBase64(toBytes('off')))}>
                                                Replace it with a flag that is off
                                            </button>
                                        )}
                                    </div>
                                )}
                            </fieldset>
                            <Definition draft={draft} isNeeded={preview.saved?.problem != null} mayWrite={mayWrite} />
                        </div>
                    )}
                    <aside>
                        {hasReview(draft) && (
                            <section class="review" aria-label="Your change"><Review keyspace={keyspace} id={id} draft={draft} /></section>
                        )}
                        {isSegment && use !== null && <section class="card"><h2>Flags</h2><UsedBy keyspace={name} use={use} /></section>}
                        {!isSegment && <TryUser keyspace={source} id={id} draft={draft} />}
                        {!keyspace.isStaged && may('SeeCluster')
                            && <Everywhere keyspace={source} id={id} revision={revision} saved={draft.written?.revision ?? 0} />}
                    </aside>
                    <History keyspace={source} id={id} revision={revision} restore={mayWrite ? draft.putBack : null}
                        describe={value => <Version keyspace={source} name={plainKey(id)} value={toBase64(value)} />} />
                </div>
            )}
        </>
    );
}

/** Who would have the flag now, by an earlier version. */
function Version({ keyspace, name, value }: { keyspace: string; name: string; value: string }) {
    const view = useLoaded(stop => describeFlag(keyspace, name, value, stop), [value]);
    return view.value === null ? <p class="none">{view.problem?.message ?? 'Reading …'}</p> : <Words of={view.value} />;
}

function TryUser({ keyspace, id, draft }: { keyspace: string; id: KeyId; draft: Draft }) {
    const [user, setUser] = useState<User | null>(null);
    const key = toText(bytesOf(id)) ?? '';
    const unsaved = draft.isOpen && draft.mistake === null ? draft.preview!.value : null;
    const exists = draft.entry !== null;
    const tried = useLoaded(async stop => {
        const ask = (value: string | null) => tryFlag(keyspace, key.slice(user!.prefixes[0]?.length ?? 0), user!, value, stop);
        return user === null ? null : Promise.all([exists ? ask(null) : null, unsaved === null ? null : ask(unsaved)]);
    }, [user, unsaved, draft.entry?.revision], user === null ? 0 : refreshSeconds);
    const [saved, changed] = tried.value ?? [];
    return (
        <section class="card" aria-labelledby="try">
            <h2 id="try">Try a user</h2>
            <UserForm prefixes={prefixesOf([key])} tryUser={setUser} />
            <Failure problem={tried.problem} />
            <div role="status" class="outcomes">
                {user !== null && tried.value !== null && (
                    <>
                        <p>
                            For <Shown of={nameOf(user)} />
                            {user.at !== null && ` on ${dateTime.format(new Date(user.at))}`}
                        </p>
                        <dl class="facts">
                            {saved && <Fact name="As saved"><Outcome of={saved} /></Fact>}
                            {changed && <Fact name="With your change"><Outcome of={changed} /></Fact>}
                        </dl>
                    </>
                )}
            </div>
        </section>
    );
}
