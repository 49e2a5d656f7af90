"""A session by libpq that can be left waiting, and canceled."""

import collections
import ctypes
import select
import time

from shell import Failure

ANSWER_S = 30
LOST = "lost"   # in place of an SQLSTATE: the connection has ended without one
SQLSTATE = ord("C")
CONNECTION_OK = 0
FATAL_ERROR = 7

Answer = collections.namedtuple("Answer", "state value text")  # state "": success. value: the last first column

POINTER, TEXT, INT = ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int
NOTICE_PROCESSOR = ctypes.CFUNCTYPE(None, POINTER, TEXT)
PQ = ctypes.CDLL("libpq.so.5")
for _name, (_result, *_arguments) in {
        "PQconnectdb": (POINTER, TEXT), "PQstatus": (INT, POINTER), "PQerrorMessage": (TEXT, POINTER),
        "PQfinish": (None, POINTER), "PQbackendPID": (INT, POINTER), "PQsocket": (INT, POINTER),
        "PQsendQuery": (INT, POINTER, TEXT), "PQconsumeInput": (INT, POINTER), "PQisBusy": (INT, POINTER),
        "PQgetResult": (POINTER, POINTER), "PQresultStatus": (INT, POINTER), "PQntuples": (INT, POINTER),
        "PQgetvalue": (TEXT, POINTER, INT, INT), "PQresultErrorField": (TEXT, POINTER, INT), "PQclear": (None, POINTER),
        "PQgetCancel": (POINTER, POINTER), "PQcancel": (INT, POINTER, TEXT, INT), "PQfreeCancel": (None, POINTER),
        "PQsetNoticeProcessor": (POINTER, POINTER, NOTICE_PROCESSOR, POINTER)}.items():
    getattr(PQ, _name).restype, getattr(PQ, _name).argtypes = _result, _arguments


class Client:
    """Connects to the database app by the socket of a node."""

    def __init__(self, node, user):
        self.connection = PQ.PQconnectdb(f"host={node.host.path('sockets')} port={node.pg_port} user={user} dbname=app"
                                         f" connect_timeout={ANSWER_S}".encode())
        if PQ.PQstatus(self.connection) != CONNECTION_OK:
            raise Failure(f"{user} cannot connect: {self.error()}")
        self.pid = PQ.PQbackendPID(self.connection)
        self.statement = None
        self.notices = []
        self.processor = NOTICE_PROCESSOR(lambda _, text: self.notices.append(text.decode()))
        PQ.PQsetNoticeProcessor(self.connection, self.processor, None)

    def close(self):
        PQ.PQfinish(self.connection)

    def error(self):
        return PQ.PQerrorMessage(self.connection).decode().strip()

    def send(self, statement):
        self.statement = statement
        if not PQ.PQsendQuery(self.connection, statement.encode()):
            raise Failure(f"{statement}: {self.error()}")

    def cancel(self):
        request = PQ.PQgetCancel(self.connection)
        text = ctypes.create_string_buffer(256)
        sent = PQ.PQcancel(request, text, len(text))
        PQ.PQfreeCancel(request)
        if not sent:
            raise Failure(f"the cancel was not sent: {text.value.decode()}")

    def has_word(self, seconds):
        """The server has sent something within that time."""
        return bool(select.select([PQ.PQsocket(self.connection)], [], [], max(seconds, 0))[0])

    def answer(self):
        deadline, state, value = time.monotonic() + ANSWER_S, "", None
        while True:
            while PQ.PQisBusy(self.connection):
                if not self.has_word(deadline - time.monotonic()):
                    raise Failure(f"{self.statement}: no answer in {ANSWER_S} s")
                if not PQ.PQconsumeInput(self.connection):
                    return Answer(state or LOST, value, self.error())
            result = PQ.PQgetResult(self.connection)
            if not result:
                return Answer(state, value, self.error())
            if PQ.PQresultStatus(result) == FATAL_ERROR:
                state = state or (PQ.PQresultErrorField(result, SQLSTATE) or LOST.encode()).decode()
            elif PQ.PQntuples(result):
                value = PQ.PQgetvalue(result, 0, 0).decode()
            PQ.PQclear(result)

    def expect(self, *states):
        """Waits for the answer, which must be a success or else have one of these states. Returns its value."""
        answer = self.answer()
        if answer.state not in (states or ("",)):
            raise Failure(f"{self.statement}: got {answer.state or 'success'} {answer.text}, not {states or 'success'}")
        return answer.value

    def ask(self, statement, *states):
        self.send(statement)
        return self.expect(*states)
