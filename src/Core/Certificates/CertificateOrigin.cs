namespace Quicksilver.Core;

/// <summary>What has made a certificate, and so how it is renewed. The values are stored in a <see cref="CertificateStamp"/>.</summary>
internal enum CertificateOrigin : byte
{
    Unspecified = 0,

    /// <summary><c>qs certificates node</c> or <c>application</c>.</summary>
    ByHand = 1,

    /// <summary><c>quicksilver init</c>, or <c>join</c> with a token for the hub. The machine has the authority's key.</summary>
    HubMachine = 2,

    /// <summary><c>quicksilver join</c> with a token for a region.</summary>
    Token = 3,

    /// <summary><c>qs certificates join</c>.</summary>
    Credentials = 4,

    /// <summary>The operator of the chart, with its authority.</summary>
    Operator = 5,

    /// <summary>The operator of the chart, with the credentials of its region.</summary>
    JoinedOperator = 6,

    /// <summary>The <c>AdminContext</c> of a hub machine.</summary>
    Administrator = 7,

    OutsideTool = 8,
}
