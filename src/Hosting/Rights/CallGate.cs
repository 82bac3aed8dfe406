using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Carries out the <see cref="RightsTable"/> for each call at the gateway. It has no rule of its own for any method.
/// Invariant: a call is judged before it is passed on, because the next node sees only the certificate of this one.
/// </summary>
internal sealed class CallGate(NodeContext node, CertificateRights rights, RightsTable table)
{
    public static IServiceCollection AddTo(IServiceCollection services) => services
        .AddSingleton<CallGate>().AddSingleton<RightsTable>().AddSingleton<PassedTokens>()
        .AddSingleton<ReadRules>().AddSingleton<WriteRules>().AddSingleton<PullRules>()
        .AddSingleton<ReportRules>().AddSingleton<ClusterRules>().AddSingleton<RelayRules>()
        .AddSingleton<RelayTable>().AddSingleton<RelayedBackups>();

    /// <param name="connection">Null if it has ended.</param>
    public Task InvokeAsync(IIncomingGrainCallContext context, GatewayCaller? connection)
    {
        var row = table.Find(context.InterfaceMethod) ?? throw CertificateRights.Denied("No right permits this call");
        var certificate = connection?.Certificate;
        var caller = certificate is not null && row.IsAnsweredByNewNode
            ? rights.IdentifyByKnownRights(certificate)
            : rights.Identify(certificate);
        if (caller is UnknownCaller unknown)
        {
            throw unknown.Error;
        }

        if (certificate is null)
        {
            // The caller is unrestricted, and has no name that a rule could hold it to.
            return context.Invoke();
        }

        return row.InvokeAsync(this, context, caller, new(connection!, certificate, context.TargetId));
    }

    /// <summary>Applies the row's rule for all certificates, and then its rule for limited ones.</summary>
    public Task InvokeAsync<T>(RightsRow<T> row, IIncomingGrainCallContext context, Caller caller, GatewayCall call) =>
        row.RuleForAll is null ? LimitAsync(row, context, caller, call) : BindAsync(row, context, caller, call);

    private async Task BindAsync<T>(RightsRow<T> row, IIncomingGrainCallContext context, Caller caller, GatewayCall call)
    {
        switch (row.RuleForAll!(call, row.Read(context.Request)))
        {
            case Allow<T> allowed:
                row.Write(context.Request, allowed.Request);
                await LimitAsync(row, context, caller, call);
                Finish(allowed, context, call);
                break;
            case AnswerInstead<T> instead:
                context.Result = await instead.AnswerAsync();
                break;
            default:
                throw CertificateRights.Denied("No right permits this call");
        }
    }

    private Task LimitAsync<T>(RightsRow<T> row, IIncomingGrainCallContext context, Caller caller, GatewayCall call) =>
        caller is UnrestrictedCaller ? context.Invoke() : JudgeAsync(row, context, (LimitedCaller)caller, call);

    private async Task JudgeAsync<T>(RightsRow<T> row, IIncomingGrainCallContext context, LimitedCaller who, GatewayCall call)
    {
        var sent = row.Read(context.Request);
        switch (rights.ApplyMode(who, await row.RuleForLimited(who, call, sent), sent))
        {
            case Allow<T> allowed:
                row.Write(context.Request, allowed.Request);
                await context.Invoke();
                Finish(allowed, context, call);
                break;
            case AnswerInstead<T> instead:
                context.Result = await instead.AnswerAsync();
                break;
            case Deny<T> denied:
                context.Result = Refuse(row, denied.Reason.Status, denied.Reason.Explain(who));
                break;
        }
    }

    private void Finish<T>(Allow<T> allowed, IIncomingGrainCallContext context, GatewayCall call)
    {
        if (allowed.Recheck is { } recheck && rights.IdentifyByKnownRights(call.Certificate) is LimitedCaller who
            && rights.ApplyMode(who, recheck(who)) is Refusal refusal)
        {
            throw CertificateRights.Denied(refusal.Explain(who));
        }

        if (allowed.OnAnswer is { } change && context.Response?.Exception is null)
        {
            context.Result = change(context.Result);
        }
    }

    /// <summary>Returns the answer that refuses a read, and throws for other calls. A client would repeat a read that throws.</summary>
    private object Refuse(RightsRow row, ReadStatus status, string why)
    {
        var context = node.Answer(node.Store.Progress);
        return row.Method.ReturnType.GenericTypeArguments.FirstOrDefault()?.Name switch
        {
            nameof(GetManyAnswer) => new GetManyAnswer(status, context, default, why),
            nameof(ScanAnswer) => new ScanAnswer(status, context, default, default, why),
            nameof(WatchAnswer) => new WatchAnswer(status, context, default, default, default, why),
            nameof(HistoryAnswer) =>
                new HistoryAnswer(status, context, default, default, default, default, HistoryEnd.Unspecified, default, why),
            nameof(ResolveAnswer) => new ResolveAnswer(status, context, null, why),
            nameof(ListKeyspacesAnswer) => new ListKeyspacesAnswer(status, context, [], false, why),
            nameof(AuditAnswer) => new AuditAnswer(status, context, [], default, false, default, why),
            nameof(SummaryAnswer) => new SummaryAnswer(status, [], null, false, why),
            _ => throw CertificateRights.Denied(why),
        };
    }
}
