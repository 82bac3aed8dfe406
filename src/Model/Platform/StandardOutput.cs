using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Standard output of a process; on Windows only into a file or a pipe. The runtime's own stream ignores that the reader is gone, and a
/// <see cref="FileStream"/> keeps an offset of its own, so two commands that write into one file one after the other would overwrite each other.
/// </summary>
internal sealed class StandardOutput : Stream
{
    private const short CanWriteNow = 4;
    private const short Failed = 8;
    private const short HungUp = 16;

    private readonly int _descriptor;
    private readonly bool _mayFail;

    public StandardOutput(int descriptor, bool mayFail) => (_descriptor, _mayFail) = (descriptor, mayFail);

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>
    /// Calls <paramref name="onGone"/> once nobody reads the output any more, also while nothing is written. Waits on a thread of its own, which
    /// ends with the process. On Windows only the next write finds out.
    /// </summary>
    public static void WatchReader(Stream output, Action onGone)
    {
        if (output is StandardOutput own && !OperatingSystem.IsWindows())
        {
            new Thread(() => own.WaitForReaderToGo(onGone)) { IsBackground = true, Name = "reader of standard output" }.Start();
        }
    }

    /// <summary>
    /// To be called before a secret is made. Takes all rights to a regular file from other users, and throws <see cref="IOException"/> if it
    /// cannot. Terminals, pipes and devices keep their modes. On Windows a file has the rights of its directory.
    /// </summary>
    public static void MakePrivate(Stream output)
    {
        if (OperatingSystem.IsWindows() || output is not StandardOutput own || !FileKind.IsRegular(own._descriptor))
        {
            return;
        }

        using var file = new SafeFileHandle(own._descriptor, ownsHandle: false);
        var mode = File.GetUnixFileMode(file);
        var ofOwner = mode & (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        try
        {
            if (mode != ofOwner)
            {
                File.SetUnixFileMode(file, ofOwner);
            }
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(
                "This command prints a secret, but other users have access to the file on standard output, and only its owner can change that. "
                + "Run chmod 600 on the file, and repeat the command.", e);
        }
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (OperatingSystem.IsWindows())
        {
            WriteOnWindows(buffer);
            return;
        }

        while (!buffer.IsEmpty)
        {
            var written = Libc.Write(_descriptor, in buffer[0], (nuint)buffer.Length);
            if (written >= 0)
            {
                buffer = buffer[(int)written..];
                continue;
            }

            var error = Marshal.GetLastPInvokeError();
            if (_mayFail && error != Libc.WouldBlock && error != Libc.Interrupted)
            {
                return;
            }

            if (error == Libc.BrokenPipe)
            {
                throw new ReaderGoneException();
            }

            if (error == Libc.WouldBlock)
            {
                // Somebody else made the pipe non-blocking: ssh and node do.
                var ready = new Libc.Polled { Descriptor = _descriptor, Events = CanWriteNow };
                _ = Libc.Poll(ref ready, 1, -1);
            }
            else if (error != Libc.Interrupted)
            {
                throw new IOException($"Standard output cannot be written: {Marshal.GetPInvokeErrorMessage(error)}.");
            }
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // In line: there is nothing else that this process could do meanwhile.
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override void Flush()
    {
        // Nothing is kept back.
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private static void WriteOnWindows(ReadOnlySpan<byte> buffer)
    {
        for (int written; !buffer.IsEmpty; buffer = buffer[written..])
        {
            if (!Kernel32.WriteFile(Kernel32.GetStdHandle(Kernel32.StandardOutput), in buffer[0], buffer.Length, out written, 0))
            {
                var error = Marshal.GetLastPInvokeError();
                throw error is Kernel32.BrokenPipe or Kernel32.PipeClosing or Kernel32.PipeNotConnected
                    ? new ReaderGoneException()
                    : new IOException($"Standard output cannot be written: {Marshal.GetPInvokeErrorMessage(error)}");
            }
        }
    }

    private void WaitForReaderToGo(Action onGone)
    {
        while (true)
        {
            // Without events: only what is reported anyway, the end of the other side.
            var ready = new Libc.Polled { Descriptor = _descriptor };
            var found = Libc.Poll(ref ready, 1, -1);
            if (found < 0 && Marshal.GetLastPInvokeError() == Libc.Interrupted)
            {
                continue;
            }

            if (found > 0 && (ready.Found & (Failed | HungUp)) != 0)
            {
                onGone();
            }

            return;
        }
    }
}
