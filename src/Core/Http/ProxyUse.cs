namespace Quicksilver.Core;

/// <summary>When a client uses the forward proxy that its environment names, as in <c>HTTPS_PROXY</c> and <c>NO_PROXY</c>.</summary>
internal enum ProxyUse
{
    /// <summary>The rule: a proxy on another machine cannot reach a node on this machine's loopback.</summary>
    ExceptForLoopback,

    /// <summary>The proxy may be a tunnel to the machine of the node.</summary>
    EvenForLoopback,

    Never,
}
