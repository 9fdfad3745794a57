//! openraft's calls to its peers. They need no timeouts here, because openraft applies its own.

use std::error::Error;

use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, RaftNetwork, RaftNetworkFactory};
use serde::de::DeserializeOwned;

use crate::protocol::{Request, Types, call};

type RpcResult<T, E = Infallible> = Result<T, RPCError<u64, EmptyNode, RaftError<u64, E>>>;

pub struct Network;

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, id: u64, _: &EmptyNode) -> Peer {
        Peer { id }
    }
}

pub struct Peer {
    id: u64,
}

impl Peer {
    #[expect(clippy::result_large_err, reason = "`RaftNetwork` dictates the error type")]
    async fn ask<T, E>(&self, request: Request) -> RpcResult<T, E>
    where
        E: Error,
        Result<T, RaftError<u64, E>>: DeserializeOwned,
    {
        match call::<Result<T, RaftError<u64, E>>>(self.id, &request).await {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(error)) => Err(RemoteError::new(self.id, error).into()),
            Err(error) => Err(Unreachable::new(&error).into()),
        }
    }
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        self.ask(Request::Append(request)).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<InstallSnapshotResponse<u64>, InstallSnapshotError> {
        self.ask(Request::Snapshot(request)).await
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> RpcResult<VoteResponse<u64>> {
        self.ask(Request::Vote(request)).await
    }
}
