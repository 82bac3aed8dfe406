using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Simulation.Hub;

internal enum JobStage
{
    DuringUpload = 0,
    BeforeCommit = 1,
    DuringCommit = 2,
    AfterCommit = 3,
}

/// <summary>
/// Writes one version of the list after the other, each as a bulk transaction whose parts are in flight together. Half of them have a
/// condition on the revision of the list, in a part or in the commit. The attempts of each command are those of the SDK.
/// </summary>
internal sealed class SimulatedJob(
    int number, Simulator simulator, SimulatedNetwork network, SimulatedRaft raft, History history, Plant plant)
{
    private const int Versions = 6;
    private const int MaxUploads = 3;

    private readonly QuicksilverClientOptions _options = new();
    private int _left = Versions;
    private ulong _ids;
    private Revision _known;

    /// <summary>Null between two versions.</summary>
    private Run? _run;

    public bool IsDone => _left == 0 && _run is null;

    /// <summary>Called when the job reaches a stage. It may kill the job.</summary>
    public Action<SimulatedJob, JobStage> OnStage { get; init; } = (_, _) => { };

    /// <summary>The process that writes one version.</summary>
    private sealed class Run(int version, Operation asked)
    {
        public int Version => version;

        public Operation Asked => asked;

        /// <summary>What is true of the list if the process ends now.</summary>
        public WriteOutcome Outcome { get; set; } = WriteOutcome.NotCommitted;
    }

    public void Start() => simulator.After(simulator.Between(0, 8_000), $"job {number} starts", Next);

    /// <summary>Its commands that are in flight may still arrive.</summary>
    public void Kill()
    {
        if (_run is { } run)
        {
            End(run, run.Outcome, default);
        }
    }

    private void Next()
    {
        if (_left > 0)
        {
            var version = (100 * number) + _left--;
            _run = new(version, new(
                number, SimulatedLists.Name, simulator.Chance(0.5) ? OperationKind.Put : OperationKind.PutIf,
                version.ToString(CultureInfo.InvariantCulture), _known, OperationResult.Unknown, null, default, history.Step, 0));
            SendParts(_run, 1);
        }
    }

    private void SendParts(Run run, int uploads)
    {
        var upload = new Upload(SimulatedLists.Keyspace, SimulatedLists.List.ChangesOf(run.Version), simulator.Random);
        Condition[] conditions =
            run.Asked.Kind == OperationKind.PutIf ? [Condition.RevisionIs(upload.Changes[0].Key, run.Asked.Expected)] : [];
        var (missing, isInPart) = (upload.Parts.Length, simulator.Chance(0.5));
        for (var i = 0; i < upload.Parts.Length; i++)
        {
            var id = NewId();
            var part = plant == Plant.WritesBatches ? upload.Batch(i, id) : upload.Part(i, id, isInPart && i == 0 ? conditions : []);
            Send(run, id, part, (outcome, _) =>
            {
                if (!outcome.IsSuccess)
                {
                    End(run, WriteOutcome.NotCommitted, default);
                }
                else if (--missing == 0)
                {
                    // The wait lets a sweep come between the upload and its commit.
                    OnStage(this, JobStage.BeforeCommit);
                    simulator.After(
                        simulator.Between(0, 8_000), $"job {number} commits", () => Commit(run, upload, isInPart ? [] : conditions, uploads));
                }
                else if (missing == upload.Parts.Length - 1)
                {
                    OnStage(this, JobStage.DuringUpload);
                }
            });
        }
    }

    private void Commit(Run run, Upload upload, Condition[] conditions, int uploads)
    {
        if (_run != run)
        {
            return;
        }

        var id = NewId();
        run.Outcome = plant == Plant.DeniesSentCommit ? WriteOutcome.NotCommitted : WriteOutcome.Unknown;
        simulator.After(simulator.Between(0, 30), $"job {number} waits for its commit", () =>
        {
            if (_run == run)
            {
                OnStage(this, JobStage.DuringCommit);
            }
        });
        Send(run, id, upload.Commit(id, conditions), (outcome, isUnknown) =>
        {
            history.Count($"bulk {(isUnknown ? CommitKind.Unknown : outcome.Kind)}");
            if (outcome.Kind == CommitKind.UploadAgain && uploads < MaxUploads)
            {
                run.Outcome = WriteOutcome.NotCommitted;
                SendParts(run, uploads + 1);
            }
            else if (outcome.Kind == CommitKind.Committed)
            {
                history.Acknowledged.Add(new(id, outcome.Revision));
                End(run, WriteOutcome.Committed, outcome);
                OnStage(this, JobStage.AfterCommit);
            }
            else
            {
                End(run, isUnknown ? run.Outcome : WriteOutcome.NotCommitted, outcome);
            }
        });
    }

    private void End(Run run, WriteOutcome reported, CommitOutcome outcome)
    {
        simulator.Note($"job {number}: version {run.Version} is {reported} {outcome.Kind} {outcome.Revision}");
        history.ListWrites.Add(new(run.Version, reported, outcome.Revision));
        if (outcome.Kind is CommitKind.Committed or CommitKind.ConditionFailed)
        {
            var result = outcome.IsSuccess ? OperationResult.Done : OperationResult.Refused;
            history.Operations.Add(run.Asked with { Result = result, Revision = _known = outcome.Revision, Returned = history.Step });
        }
        else if (reported == WriteOutcome.Unknown)
        {
            history.Operations.Add(run.Asked with { Returned = history.Step });
        }

        _run = null;
        Start();
    }

    private OperationId NewId() => new((raft.Leader ?? raft.Members[0]).LogTime, (ulong)number, ++_ids);

    /// <param name="done">Gets the final answer, or the default and whether the command may have applied. Not called after the run.</param>
    private void Send(Run run, OperationId id, ReadOnlyMemory<byte> command, Action<CommitOutcome, bool> done)
    {
        var (tries, deadline) =
            (new CommitRetryPolicy(id, false, _options, jitter: static pause => pause), simulator.Now + _options.Deadline);
        Try();

        TimeSpan Left() => deadline > simulator.Now ? deadline - simulator.Now : TimeSpan.Zero;

        void Try()
        {
            if (_run != run)
            {
                return;
            }

            var isOver = false;
            var member = simulator.Chance(0.8) && raft.Leader is { } leader
                ? leader : raft.Members[simulator.Random.Next(raft.Members.Count)];
            network.Commit(member, new((ulong)number + 1, ++_ids), command, outcome => Once(outcome), () => Once(null));
            simulator.After(Left(), "deadline", () => Once(null));

            void Once(CommitOutcome? answer)
            {
                if (isOver || _run != run)
                {
                    return;
                }

                isOver = true;
                var next = answer is { } outcome ? tries.OnAnswer(outcome, Left()) : tries.OnUnanswered(new TimeoutException(), Left());
                if (next.Pause is { } pause)
                {
                    simulator.After(pause, $"job {number} retries", Try);
                }
                else
                {
                    done(next.Failure is null ? answer!.Value : default, next.Failure?.Outcome == WriteOutcome.Unknown);
                }
            }
        }
    }
}
