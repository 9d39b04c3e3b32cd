import{a,b,c}from"./chunk-KIK63IG2.js";import"./chunk-W2S33ACQ.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
