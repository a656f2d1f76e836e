"""A stand-in for two endpoints of the kubelet: exec over WebSocket, and containerLogs. It has no SPDY, terminals or `follow`."""

import asyncio
import contextlib
import datetime
import json
import ssl
import threading
from subprocess import DEVNULL, PIPE

from aiohttp import WSMsgType, web
from harness.servers import HOST
from suites.operator_lab.container import now

NODE = "node-1"
V4, V5 = "v4.channel.k8s.io", "v5.channel.k8s.io"
STDIN, STDOUT, STDERR, STATUS, CLOSE = (bytes([number]) for number in (0, 1, 2, 3, 255))


class Kubelet:
    """It has no authentication, so it must only run in the lab's private network namespace."""

    def __init__(self, servers, api, pki):
        self.pods, self.protocols = {}, (V5, V4)
        port, loop = servers.free_port(), asyncio.new_event_loop()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pki.file("p256.crt"), pki.file("p256.key"))
        threading.Thread(target=loop.run_forever, daemon=True).start()
        asyncio.run_coroutine_threadsafe(self.listen(port, tls), loop).result()
        status = {"addresses": [{"type": "InternalIP", "address": HOST}], "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}}
        api.request("POST", "/api/v1/nodes", {"metadata": {"name": NODE}, "status": status})

    async def listen(self, port, tls):
        application = web.Application()
        application.router.add_get("/exec/{namespace}/{pod}/{container}", self.execute)
        application.router.add_get("/containerLogs/{namespace}/{pod}/{container}", self.logs)
        # The command is part of the URL, and the kubelet accepts 1 MiB of headers.
        runner = web.AppRunner(application, max_line_size=1 << 20, max_field_size=1 << 20)
        await runner.setup()
        await web.TCPSite(runner, HOST, port, ssl_context=tls).start()

    def container(self, request):
        names = request.match_info
        try:
            return self.pods[names["namespace"], names["pod"]].containers[names["container"]]
        except KeyError:
            raise web.HTTPNotFound(text="pod does not exist") from None

    async def logs(self, request):
        container, query = self.container(request), request.query
        log = container.previous_log if query.get("previous") == "true" else container.log
        if log is None:
            raise web.HTTPBadRequest(
                text='previous terminated container "{container}" in pod "{pod}" not found'.format(**request.match_info)
            )
        return web.Response(body=select_lines(list(log), query), content_type="text/plain")

    async def execute(self, request):
        container = self.container(request)
        if not container.runs():
            raise web.HTTPInternalServerError(text=f'container not found ("{container.spec["name"]}")')
        socket = web.WebSocketResponse(protocols=self.protocols, compress=False)
        if not socket.can_prepare(request).protocol:
            raise web.HTTPForbidden(text="requested protocol(s) are not supported")
        await socket.prepare(request)
        stdin, stdout, stderr = (PIPE if request.query.get(name) == "1" else DEVNULL for name in ("input", "output", "error"))
        command = [*container.inside(), *request.query.getall("command")]
        process = await asyncio.create_subprocess_exec(*command, stdin=stdin, stdout=stdout, stderr=stderr)
        receiving = asyncio.create_task(receive_input(socket, process.stdin))
        with contextlib.suppress(ConnectionError):
            # An empty message tells the client that the streams are ready.
            await socket.send_bytes(STDOUT if process.stdout else STDERR if process.stderr else STATUS)
            await asyncio.gather(send_output(socket, STDOUT, process.stdout), send_output(socket, STDERR, process.stderr))
            await socket.send_bytes(STATUS + json.dumps(exit_status(await process.wait())).encode())
        await socket.close()
        await receiving
        return socket


async def receive_input(socket, stdin):
    async for message in socket:
        if stdin and message.type == WSMsgType.BINARY:
            if message.data.startswith(STDIN):
                stdin.write(message.data[1:])
            elif message.data == CLOSE + STDIN and socket.ws_protocol == V5:
                stdin.close()
    if stdin:
        stdin.close()


async def send_output(socket, channel, stream):
    while stream and (data := await stream.read(32 << 10)):
        await socket.send_bytes(channel + data)


def exit_status(code):
    if code == 0:
        return {"metadata": {}, "status": "Success"}
    return {
        "metadata": {},
        "status": "Failure",
        "reason": "NonZeroExitCode",
        "message": f"command terminated with non-zero exit code: exit code {code}",
        "details": {"causes": [{"reason": "ExitCode", "message": str(code)}]},
    }


def select_lines(log, query):
    if "tailLines" in query:
        log = log[max(0, len(log) - int(query["tailLines"])) :]
    since = None
    if "sinceTime" in query:
        since = datetime.datetime.fromisoformat(query["sinceTime"])
    elif "sinceSeconds" in query:
        since = now() - datetime.timedelta(seconds=int(query["sinceSeconds"]))
    prefix = "%Y-%m-%dT%H:%M:%S.%f000Z " if query.get("timestamps") == "true" else ""
    text = b"".join(time.strftime(prefix).encode() + line for time, line in log if since is None or since <= time)
    return text[: int(query.get("limitBytes", len(text)))]
