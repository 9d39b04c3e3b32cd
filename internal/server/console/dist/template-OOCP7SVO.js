import{a,b,c}from"./chunk-NANOKKHJ.js";import"./chunk-75Z57RTS.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
