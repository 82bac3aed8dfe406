using Quicksilver.Client;

namespace Quicksilver.Cluster;

/// <summary>Announces the callers that will soon lose their access. Each is named once, however many nodes know it.</summary>
internal static class AccessDiagnosis
{
    public static IEnumerable<Problem> Of(IReadOnlyList<NodeStatus> nodes) => nodes
        .SelectMany(node => node.AccessEnds ?? [], (node, end) => (node.Region, Access: end))
        .OrderBy(one => one.Access.End).DistinctBy(one => (one.Access.Caller, one.Access.IsOfCertificate))
        .Select(one => new Problem(
            HealthLevel.Attention, Describe(one.Access), null, one.Region, null, "troubleshooting.md#quicksilveraccessexpires")
        {
            Kind = one.Access.IsOfCertificate ? ProblemKind.CertificateOfCallerExpires : ProblemKind.RightsExpire,
            Subject = one.Access.Caller,
        });

    private static string Describe(AccessEnd access) => access.IsOfCertificate
        ? $"The certificate of application {access.Caller} is valid only until {access.End:u}. Renew it, or it cannot connect from then on."
        : $"The rights of principal {access.Caller} end at {access.End:u}. "
            + $"To extend them, run 'qs access grant {access.Caller} --expires 30d'.";
}
