namespace Quicksilver.Operator;

/// <summary>Makes and renews the Secrets with the certificates, and the operator's own. Nodes use changed files without a restart.</summary>
internal interface ICertificateKeeper
{
    /// <summary>What the last round has found, and does no harm yet.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>Throws <see cref="OperatorException"/> if it cannot get a certificate that is missing.</summary>
    /// <param name="mayStartHub">
    /// False while a restore is wanted. A hub without certificates then gets none: it would start empty, and its regions would follow it.
    /// </param>
    Task KeepAsync(IReadOnlyList<NodeSet> sets, bool mayStartHub, CancellationToken cancellation);
}
