function r(e){return e.role==="reader"}function t(e,n){return e.liveness==="silent"?!1:e.liveness==="alive"||n.leader!==0&&e.healthy}export{r as a,t as b};
