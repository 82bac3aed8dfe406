using Google.Protobuf;

namespace Quicksilver.Api;

/// <summary>The context of a call that may send responses before its last one.</summary>
internal interface IPartSender
{
    /// <summary>True if the client has asked for parts.</summary>
    bool TakesParts { get; }

    TimeProvider Time { get; }

    /// <summary>Never waits. False if the call or its connection has no room left, so that this must be the last response.</summary>
    bool TrySend(IMessage part);
}
