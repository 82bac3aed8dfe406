using System.Buffers;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// Gets the responses that a call has before its last one. The caller's code runs only in
/// <see cref="IThreadPoolWorkItem.Execute"/>, which follows each part.
/// </summary>
internal interface IPartReceiver : IThreadPoolWorkItem
{
    /// <summary>Parses and keeps a part. It runs on the loop that reads the connection, so parts arrive in their order.</summary>
    void Accept(in ReadOnlySequence<byte> part);
}
